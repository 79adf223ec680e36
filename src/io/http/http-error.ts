/** HTTP error responses, as `application/problem+json` (RFC 9457). */
import { STATUS_CODES } from 'node:http';
import { printable } from '../../trace/printable.ts';

export interface HttpErrorOptions {
  readonly headers?: Readonly<Record<string, string>>;
  /** Extra machine-readable fields of the JSON body. */
  readonly extraFields?: Readonly<Record<string, unknown>>;
  /** Whether to close the connection, because further input on it is unwanted or unreliable. */
  readonly closesConnection?: boolean;
}

/** Returns a `Request-Id` header if the response body has a `requestId`. */
export function requestIdHeader({
  requestId,
}: Readonly<Record<string, unknown>>): Record<string, string> {
  return typeof requestId === 'string' ? { 'request-id': requestId } : {};
}

/** An error that is thrown to produce an error response. `detail` appears in its JSON body. */
export class HttpError extends Error {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly closesConnection: boolean;
  readonly #extraFields: Readonly<Record<string, unknown>>;

  constructor(status: number, detail: string, options: HttpErrorOptions = {}) {
    super(detail);
    const { headers = {}, extraFields = {} } = options;
    this.status = status;
    this.headers = {
      'content-type': 'application/problem+json',
      ...requestIdHeader(extraFields),
      ...headers,
    };
    this.closesConnection = options.closesConnection ?? false;
    this.#extraFields = extraFields;
  }

  get title(): string {
    return STATUS_CODES[this.status] ?? 'Problem';
  }

  /** The complete raw HTTP response, for writing directly to a socket. */
  get rawResponse(): string {
    const { status, title, headers, body } = this;
    const allHeaders = {
      date: new Date().toUTCString(),
      ...headers,
      'content-length': `${Buffer.byteLength(body)}`,
      connection: 'close',
    };
    const lines = Object.entries(allHeaders).map(([name, value]) => `${name}: ${value}\r\n`);
    return `HTTP/1.1 ${status} ${title}\r\n${lines.join('')}\r\n${body}`;
  }

  /** The JSON body of the response. */
  get body(): string {
    const { title, status, message } = this;
    const fields = {
      title,
      status,
      detail: printable(message),
      ...this.#extraFields,
    };
    return `${JSON.stringify(fields)}\n`;
  }
}
