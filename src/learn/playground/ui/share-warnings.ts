/** Tells the user if a URL that they are about to share will not work for others. */

/** The longest URL, in characters, that other programs can be expected not to truncate. */
const MAX_SAFE_URL_LENGTH = 8_000;
/** Matches `localhost` and its subdomains, 127.x.x.x, 0.0.0.0, `[::1]` and `[::]`. */
const LOOPBACK_HOST = /^(?:(?:.+\.)?localhost|127(?:\.\d+){3}|0\.0\.0\.0|\[::1?\])$/;
/** Private IPv4 and IPv6 ranges, names without a domain, and multicast DNS names. */
const PRIVATE_HOSTS = [
  /^(?:10\.\d+|192\.168|172\.(?:1[6-9]|2\d|3[01]))\.\d+\.\d+$/,
  /^\[f[cd][0-9a-f]{2}:/,
  /^[\w-]+$|\.local$/,
];
const WORKAROUND = 'Others can append the part that starts with “#” to their own playground’s URL.';

/** Returns the warnings to show next to an absolute URL. Returns none if anyone can open it. */
export function shareWarnings(url: string): string[] {
  const { protocol, hostname } = new URL(url);
  const warnings: string[] = [];
  if (!/^https?:$/.test(protocol) || LOOPBACK_HOST.test(hostname)) {
    warnings.push(`This URL works only on this machine. ${WORKAROUND}`);
  } else if (PRIVATE_HOSTS.some((pattern) => pattern.test(hostname))) {
    warnings.push(`This URL works only in your local network. ${WORKAROUND}`);
  }
  if (url.length > MAX_SAFE_URL_LENGTH) {
    warnings.push(`This URL has ${url.length} characters: some programs truncate such a long URL.`);
  }
  return warnings;
}
