/** The errors of the HTTP interface, and the one table that gives each error code its status. */
import type { ErrorReply } from '@torc/wire/resp/reply';

/** Most codes are those of RESP error replies. A code that is not listed, such as one that a script chose, is a 400. */
export const HTTP_STATUS_BY_ERROR_CODE = {
  ERR: 400,
  CROSSSLOT: 400,
  EXECABORT: 400,
  NOSCRIPT: 400,
  NOAUTH: 401,
  WRONGPASS: 401,
  NOPERM: 403,
  DENIED: 403,
  ORIGIN: 403,
  HOST: 403,
  NOTFOUND: 404,
  METHOD: 405,
  SLOWREQUEST: 408,
  WRONGTYPE: 409,
  SIBLINGS: 409,
  BUSYKEY: 409,
  NOFEED: 409,
  RESYNC: 409,
  PRECONDITION: 412,
  TOOLARGE: 413,
  ENCODING: 415,
  MEDIATYPE: 415,
  LEVEL: 422,
  MISMATCH: 422,
  HEADERS: 431,
  INTERNAL: 500,
  DAMAGED: 500,
  IOERR: 500,
  STOPPED: 500,
  NOTIMPLEMENTED: 501,
  UNAVAILABLE: 503,
  TIMEOUT: 503,
  OVERLOADED: 503,
  OOM: 503,
  BUSY: 503,
  UNKNOWN: 504,
  DISKFULL: 507,
} as const;

export type ErrorCode = keyof typeof HTTP_STATUS_BY_ERROR_CODE;

const STATUSES: ReadonlyMap<string, number> = new Map(Object.entries(HTTP_STATUS_BY_ERROR_CODE));

/** RESP has no code for data that exceeds a size limit, and a leader's refusal arrives only as its reply. */
const SIZE_REFUSAL = /^ERR ((?:(?:key|value|element) too long|(?:command|transaction) too large)\b.*)$/s;

/** The JSON form of all errors. `error` begins with the code, as the text of a RESP error does. */
export interface JsonErrorBody {
  readonly error: string;
  readonly code: string;
}

export class HttpError extends Error {
  override readonly name = 'HttpError';
  #code: string;

  constructor(code: ErrorCode, detail: string) {
    super(`${code} ${detail}`);
    this.#code = code;
  }

  static from(reply: ErrorReply): HttpError {
    const fields = jsonErrorBodyOf(reply);
    const excess = SIZE_REFUSAL.exec(fields.error)?.[1];
    if (excess !== undefined) return new HttpError('TOOLARGE', excess);
    const error = new HttpError('ERR', '');
    ({ error: error.message, code: error.#code } = fields);
    return error;
  }

  get code(): string {
    return this.#code;
  }

  get status(): number {
    return STATUSES.get(this.#code) ?? HTTP_STATUS_BY_ERROR_CODE.ERR;
  }

  toJSON(): JsonErrorBody {
    return { error: this.message, code: this.#code };
  }
}

export function jsonErrorBodyOf({ text, code }: ErrorReply): JsonErrorBody {
  // The reply decoder returns a line as one character per byte.
  return { error: Buffer.from(text, 'latin1').toString(), code: Buffer.from(code, 'latin1').toString() };
}
