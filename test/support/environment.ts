/**
 * The environment variables of the tests, and of every process that they start. A variable is
 * dropped unless it is listed here, so that no setting of the user can change a result.
 */

const KEPT_NAMES = [
  // The settings of the tests themselves.
  /^(?:CHROMIUM|NEW_SEEDS|PROPERTY_SEED|PROPERTY_SCALE|NODE_V8_COVERAGE)$/,
  // Where programs, libraries and files are.
  /^(?:PATH|HOME|USER|TMPDIR|TEMP|TMP|(?:DY)?LD_\w+|XDG_\w+|FONTCONFIG_\w+|ESBUILD_BINARY_PATH)$/,
  /^(?:ASDF|MISE|NIX|NODENV|NVM|PYENV|VOLTA)_/,
  // The same on Windows.
  /^(?:COMSPEC|PATHEXT|SYSTEM(?:ROOT|DRIVE)|WINDIR|PROGRAM.+|(?:LOCAL)?APPDATA|WINE.*)$/,
  /^(?:HOME(?:DRIVE|PATH)|USER(?:NAME|PROFILE))$/,
  // How npm reaches its registry, for the tests that install the package.
  /^(?:(?:HTTPS?|NO)_PROXY|REGISTRY_CA_CERTS|SSL_CERT_\w+)$/,
  /^NPM_CONFIG_(?:REGISTRY|CACHE|OFFLINE|CAFILE|USERCONFIG|GLOBALCONFIG)$/,
];

/** A module in `NODE_OPTIONS`. It stays, because that is how one platform imitates another. */
const PRELOAD = /--(?:require|import)[= ](?:"[^"]*"|\S+)/g;

/** Returns the variables that the tests run with, given those of the user. */
export function testEnvironment(user: NodeJS.ProcessEnv = process.env): NodeJS.ProcessEnv {
  const kept = Object.entries(user).filter(([name]) =>
    KEPT_NAMES.some((pattern) => pattern.test(name.toUpperCase())),
  );
  return {
    // Node reads these certificates at every start, which can triple its time. Only npm needs them.
    ...(user['NODE_EXTRA_CA_CERTS'] && { REGISTRY_CA_CERTS: user['NODE_EXTRA_CA_CERTS'] }),
    ...Object.fromEntries(kept),
    NODE_OPTIONS: user['NODE_OPTIONS']?.match(PRELOAD)?.join(' ') ?? '',
    LANG: process.platform === 'darwin' ? 'en_US.UTF-8' : 'C.UTF-8',
    TZ: 'UTC',
    TERM: 'xterm-256color', // a dumb terminal has no tab completion
    npm_config_loglevel: 'error', // npm may warn about the user's .npmrc
    npm_config_update_notifier: 'false',
  };
}

/** Returns the variables for an `npm` that downloads packages. */
export function registryEnvironment(): NodeJS.ProcessEnv {
  return { ...process.env, NODE_EXTRA_CA_CERTS: process.env['REGISTRY_CA_CERTS'] };
}
