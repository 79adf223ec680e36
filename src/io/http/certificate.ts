/**
 * The certificate of an HTTPS server. Certificates last only weeks, so the server keeps reading the
 * files, and serves a renewed one without a restart. It polls, because a renewal may write the
 * files in place, rename them, or switch a link to their directory.
 *
 * Wrong dates cause only a warning: the server is also a voter, which its peers may need.
 */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { statSync } from 'node:fs';
import { createSecureContext, type SecureContext } from 'node:tls';
import { describeError, UsageError } from '../cli/failure.ts';
import { decodeTextFile, readTextBytes } from '../cli/text-file.ts';
import { readSecretText } from '../udp/shared-key.ts';

/** The limit for the key's file, which may also hold a whole chain of certificates. */
const MAX_PEM_BYTES = 1_000_000;
const PEM_CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g;

/** A certificate, with any intermediate ones, and its private key. Both are in PEM format. */
export interface TlsCredentials {
  readonly cert: string;
  readonly key: string;
}

/** Credentials that TLS can use, with their certificates. The server's own is first. */
interface Validated extends TlsCredentials {
  readonly chain: readonly X509Certificate[];
  readonly context: SecureContext;
}

export class Certificate {
  readonly #certFile: string;
  readonly #keyFile: string;
  readonly #report: (line: string) => void;
  #current: Validated;
  /** Why the previous `refresh` could not use the files; null if it could. */
  #fileProblem: string | null = null;
  /** The warnings that are reported, and still hold. */
  #warnings: readonly string[] = [];

  /**
   * Reads the files, which may be one and the same. Throws a `UsageError` if TLS cannot use them.
   * `report` gets each warning and each renewal once.
   */
  constructor(certFile: string, keyFile: string, report: (line: string) => void) {
    this.#certFile = certFile;
    this.#keyFile = keyFile;
    this.#report = report;
    this.#current = this.#validate(this.#read());
  }

  /** The credentials to serve. */
  get credentials(): TlsCredentials {
    const { cert, key } = this.#current;
    return { cert, key };
  }

  /** The same credentials, for a `TLSSocket`. */
  get context(): SecureContext {
    return this.#current.context;
  }

  /** Reads the files again, and checks the dates. Returns whether `credentials` have changed. */
  refresh(wallNowMs: number): boolean {
    const before = this.#current;
    const warnings: string[] = [];
    try {
      this.#current = this.#readRenewed(wallNowMs);
      this.#fileProblem = null;
    } catch (error) {
      // A renewal writes two files, one after the other, so a problem counts only if it lasts.
      const problem = describeError(error);
      if (problem === this.#fileProblem) warnings.push(`HTTPS keeps its certificate: ${problem}`);
      this.#fileProblem = problem;
    }
    const { chain } = this.#current;
    const isRenewed = this.#current !== before;
    if (isRenewed) this.#report(`HTTPS has a new certificate, valid until ${chain[0]?.validTo}`);
    const wrongDates = describeWrongDates(chain, wallNowMs);
    if (wrongDates !== null) {
      const advice = `renew ${this.#certFile}, or set this machine's clock`;
      warnings.push(`HTTPS clients may refuse to connect: ${wrongDates}; ${advice}`);
    }
    for (const text of warnings)
      if (!this.#warnings.includes(text)) this.#report(`warning: ${text}`);
    const isCured = !isRenewed && this.#warnings.length > 0 && warnings.length === 0;
    if (isCured && this.#fileProblem === null) this.#report('HTTPS can use its certificate again');
    this.#warnings = warnings;
    return isRenewed;
  }

  /** Returns the credentials in the files. Throws if they are worse than the current ones. */
  #readRenewed(wallNowMs: number): Validated {
    const current = this.#current;
    const files = this.#read();
    if (files.cert === current.cert && files.key === current.key) return current;
    const renewed = this.#validate(files);
    const wrongDates = describeWrongDates(renewed.chain, wallNowMs);
    if (wrongDates === null || describeWrongDates(current.chain, wallNowMs) !== null)
      return renewed;
    throw new Error(`in ${this.#certFile}, ${wrongDates}`);
  }

  #read(): TlsCredentials {
    const cert = useFile('certificate', this.#certFile, () => {
      // Opening a pipe again would block the server.
      if (!statSync(this.#certFile).isFile()) throw new Error('it is not a regular file');
      const bytes = readTextBytes(this.#certFile);
      try {
        return decodeTextFile(bytes);
      } catch {
        throw new Error('it is not text: expected a certificate in PEM format, not DER');
      }
    });
    const readKey = () => readSecretText(this.#keyFile, MAX_PEM_BYTES);
    return { cert, key: useFile('private key', this.#keyFile, readKey) };
  }

  #validate({ cert, key }: TlsCredentials): Validated {
    const chain = useFile('certificate', this.#certFile, () => {
      const blocks = cert.match(PEM_CERTIFICATE);
      if (blocks === null) throw new Error('expected a certificate in PEM format');
      createSecureContext({ cert }); // throws if TLS cannot use it
      return blocks.map((block) => new X509Certificate(block));
    });
    return useFile('private key', this.#keyFile, () => {
      const isEncrypted = /^(?:-----BEGIN |Proc-Type: 4,)ENCRYPTED/m.test(key);
      if (!key.includes('PRIVATE KEY-----') || isEncrypted) {
        throw new Error('expected a private key in PEM format, without a passphrase');
      }
      if (!chain[0]?.checkPrivateKey(createPrivateKey(key))) {
        throw new Error(`it does not belong to the first certificate in ${this.#certFile}`);
      }
      return { cert, key, chain, context: createSecureContext({ cert, key }) };
    });
  }
}

/** Describes the first certificate that is not valid at this time; null if all are. */
function describeWrongDates(chain: readonly X509Certificate[], wallNowMs: number): string | null {
  for (const [index, { validFrom, validTo }] of chain.entries()) {
    const name = index === 0 ? 'the certificate' : `certificate ${index + 1} of the chain`;
    if (wallNowMs > Date.parse(validTo)) return `${name} expired on ${validTo}`;
    if (wallNowMs < Date.parse(validFrom)) return `${name} is not valid before ${validFrom}`;
  }
  return null;
}

/** Calls `read`, and turns its error into a `UsageError` that names the file. */
export function useFile<Content>(kind: string, file: string, read: () => Content): Content {
  try {
    return read();
  } catch (error) {
    throw new UsageError(`the ${kind} file ${file} cannot be used: ${describeError(error)}`);
  }
}
