/**
 * Decoded RESP2 and RESP3 replies. A bulk string is a `Uint8Array`, and a status line is a string. An error reply is a
 * value instead of an exception, because one command's error does not affect the connection.
 */

/** An error reply: an upper-case code, then the message. */
export class ErrorReply {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }

  /** The first word, such as `ERR` or `UNKNOWN`. */
  get code(): string {
    const end = this.text.indexOf(' ');
    return end < 0 ? this.text : this.text.slice(0, end);
  }
}

/** Returns the error for which EXEC has discarded a transaction. Any other error is its own cause. */
export function causeOfError(error: ErrorReply): ErrorReply {
  const cause = /^EXECABORT [^:]*: ([A-Z]+ .*)/.exec(error.text)?.[1];
  return cause === undefined ? error : new ErrorReply(cause);
}

/** A RESP3 map, with its pairs in the order received. RESP2 sends maps as flat arrays. */
export class MapReply {
  readonly pairs: readonly (readonly [Reply, Reply])[];

  constructor(pairs: readonly (readonly [Reply, Reply])[]) {
    this.pairs = pairs;
  }
}

/** A RESP3 push message, which the server sends without a request. */
export class PushReply {
  readonly items: readonly Reply[];

  constructor(items: readonly Reply[]) {
    this.items = items;
  }
}

/** A decoded RESP reply. An integer is a `number`, or a `bigint` if its magnitude is beyond 2^53. */
export type Reply =
  null | string | number | bigint | boolean | Uint8Array | ErrorReply | MapReply | PushReply | readonly Reply[];
