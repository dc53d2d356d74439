/**
 * Parses RESP replies into trees that preserve the type and exact text of each element. It shares no code with Torc, so
 * that a bug in Torc cannot be masked here.
 */
export interface ReplyTree {
  /** The first byte on the wire: `+ - : $ * % ~ _ , # = (`. */
  readonly kind: string;
  /** The element's text in Latin-1. `undefined` for a RESP2 null. */
  readonly text: string | undefined;
  readonly parts: readonly ReplyTree[];
}

export class ReplyTreeReader {
  #bytes: Buffer = Buffer.alloc(0);
  #at = 0;

  push(chunk: Buffer): void {
    this.#bytes = Buffer.concat([this.#bytes.subarray(this.#at), chunk]);
    this.#at = 0;
  }

  /** The next whole reply; `undefined` when it has not arrived. */
  next(): ReplyTree | undefined {
    const start = this.#at;
    const tree = this.#read();
    if (tree === undefined) this.#at = start;
    return tree;
  }

  #read(): ReplyTree | undefined {
    const end = this.#bytes.indexOf('\r\n', this.#at, 'latin1');
    if (end < 0) return undefined;
    const kind = String.fromCharCode(this.#bytes[this.#at] as number);
    const formatReplyAsOneLine = this.#bytes.toString('latin1', this.#at + 1, end);
    this.#at = end + 2;
    if ('$=!'.includes(kind)) return this.#bulk(kind, Number(formatReplyAsOneLine));
    if ('*~>%'.includes(kind)) return this.#list(kind, Number(formatReplyAsOneLine));
    if ('+-:_,#('.includes(kind)) return { kind, text: formatReplyAsOneLine, parts: [] };
    throw new Error(`not RESP: ${JSON.stringify(kind + formatReplyAsOneLine.slice(0, 100))}`);
  }

  #bulk(kind: string, size: number): ReplyTree | undefined {
    if (size === -1) return { kind, text: undefined, parts: [] };
    const end = this.#at + size;
    if (this.#bytes.length < end + 2) return undefined;
    const text = this.#bytes.toString('latin1', this.#at, end);
    if (this.#bytes.toString('latin1', end, end + 2) !== '\r\n') throw new Error('a bulk without its CRLF');
    this.#at = end + 2;
    return { kind, text, parts: [] };
  }

  #list(kind: string, count: number): ReplyTree | undefined {
    if (count === -1) return { kind, text: undefined, parts: [] };
    const parts: ReplyTree[] = [];
    const wanted = kind === '%' ? count * 2 : count;
    while (parts.length < wanted) {
      const part = this.#read();
      if (part === undefined) return undefined;
      parts.push(part);
    }
    return { kind, text: '', parts };
  }
}

/** Formats a reply as one line. Two replies give the same line exactly when their bytes are equal. */
export function formatReplyAsOneLine({ kind, text, parts }: ReplyTree): string {
  if ('*~>%'.includes(kind) && text !== undefined)
    return `${kind}[${parts.map((part) => formatReplyAsOneLine(part)).join(' ')}]`;
  return text === undefined ? `${kind}null` : `${kind}${JSON.stringify(text)}`;
}

/** Formats only the types of a reply's elements, without their text. */
export function formatReplyElementTypes({ kind, text, parts }: ReplyTree): string {
  if ('*~>%'.includes(kind) && text !== undefined)
    return `${kind}[${parts.map((part) => formatReplyElementTypes(part)).join(' ')}]`;
  return text === undefined ? `${kind}null` : kind;
}
