/** Reads the body of an HTTP request as text, with a size limit. */
import type { IncomingHttpHeaders, IncomingMessage } from 'node:http';
import { TextDecoder } from 'node:util';
import { HttpError } from './http-error.ts';

const DECODER_OPTIONS = { fatal: true, ignoreBOM: true };
/** A decoder keeps no state between calls, so all requests can share this one. */
const UTF8_DECODER = new TextDecoder('utf-8', DECODER_OPTIONS);

/**
 * Returns a decoder for the request's `charset`. Throws a `HttpError` (415) if it is unsupported.
 */
export function decoderFor({ 'content-type': type = '' }: IncomingHttpHeaders): TextDecoder {
  // Extracts the charset from a header like `text/plain; charset="utf-8"`.
  const charset = /;\s*charset="?([^";\s]+)/i.exec(type)?.[1];
  if (charset === undefined) return UTF8_DECODER;
  try {
    const decoder = new TextDecoder(charset, DECODER_OPTIONS);
    // Clients that declare UTF-16 disagree on the byte order.
    if (!decoder.encoding.startsWith('utf-16')) return decoder;
  } catch {
    // Unknown charset: reported below.
  }
  throw new HttpError(415, `unsupported charset ${charset}: send the body as UTF-8`);
}

/** Returns whether the headers announce a body. A chunked body may turn out to be empty. */
function hasBody({ headers }: IncomingMessage): boolean {
  return 'transfer-encoding' in headers || Number(headers['content-length'] ?? 0) > 0;
}

/** A request body. It can be read once, and `fail` aborts the read. */
export class RequestBody {
  readonly #request: IncomingMessage;
  readonly #maxBytes: number;
  readonly #onStart: () => void;
  #isRead = false;
  #error: HttpError | null = null;
  #rejectRead: ((error: HttpError) => void) | null = null;

  /** `onStart` is called just before reading starts, to send `100 Continue` if that is expected. */
  constructor(request: IncomingMessage, maxBytes: number, onStart: () => void) {
    this.#request = request;
    this.#maxBytes = maxBytes;
    this.#onStart = onStart;
  }

  /** Whether the whole request has arrived. */
  get isComplete(): boolean {
    return this.#request.complete;
  }

  /** Whether the request has a body for which `read` was never called. */
  get isUnread(): boolean {
    return !this.#isRead && hasBody(this.#request);
  }

  /** Reads the body. Throws a `HttpError` if it is too long, incomplete or wrongly encoded. */
  async read(): Promise<string> {
    this.#isRead = true;
    const request = this.#request;
    const maxBytes = this.#maxBytes;
    if (Number(request.headers['content-length'] ?? 0) > maxBytes) throw tooLongError(maxBytes);
    if (this.#error !== null) throw this.#error;
    this.#onStart();
    // A short body has usually arrived together with the headers.
    const isBuffered = request.complete && request.readableLength <= maxBytes;
    // Without a size, Node 26 would return only the first chunk.
    const bytes: Buffer | null = isBuffered
      ? request.read(request.readableLength)
      : await this.#receive();
    const decoder = decoderFor(request.headers);
    // Unless they stream, some releases of Node decode Windows-1252 as Latin-1, which has no euro
    // sign. Each byte is a whole character, so the decoder holds nothing back.
    const stream = decoder.encoding === 'windows-1252';
    try {
      return bytes === null ? '' : decoder.decode(bytes, { stream });
    } catch {
      throw new HttpError(400, `the request body is not valid ${decoder.encoding.toUpperCase()}`);
    }
  }

  /** Throws a `HttpError` (400) unless the body is empty. Reads it only if it is chunked. */
  async expectEmpty(): Promise<void> {
    const { headers, method } = this.#request;
    const isChunked = 'transfer-encoding' in headers;
    if (isChunked ? (await this.read()) === '' : !hasBody(this.#request)) return;
    throw new HttpError(400, `${method} takes no body on this path: send the request without one`);
  }

  /** Collects the chunks of the body as they arrive. */
  #receive(): Promise<Buffer> {
    const request = this.#request;
    const chunks: Buffer[] = [];
    let bytes = 0;
    return new Promise((resolve, reject) => {
      this.#rejectRead = reject;
      request.on('data', (chunk: Buffer) => {
        bytes += chunk.length;
        if (bytes > this.#maxBytes) this.fail(tooLongError(this.#maxBytes));
        else chunks.push(chunk);
      });
      request.once('end', () => resolve(Buffer.concat(chunks)));
      request.once('close', () => {
        if (request.complete) return; // 'close' also fires after a complete request
        const why = 'the connection closed before the whole request body had arrived';
        reject(new HttpError(400, why, { closesConnection: true }));
      });
    });
  }

  /** Stops reading, and makes a current or later `read` throw `error`. */
  fail(error: HttpError): void {
    this.#request.removeAllListeners('data');
    this.#request.pause();
    this.#error = error;
    this.#rejectRead?.(error);
  }
}

function tooLongError(maxBytes: number): HttpError {
  return new HttpError(413, `the request body must be at most ${maxBytes} bytes`, {
    closesConnection: true,
  });
}
