/**
 * Decodes RESP2 and RESP3 replies for tests. It deliberately shares no code with Torc's own decoder and encoder, so
 * that a bug in one cannot hide the same bug in the other.
 */

const CRLF = 0x0d0a;

/** An error reply. It is returned instead of thrown, because tests often assert on errors. */
export class ErrorReply {
  readonly message: string;

  constructor(message: string) {
    this.message = message;
  }
}

/** A decoded reply. Simple strings become strings, bulk strings become buffers, and both RESP nulls become null. */
export type Reply = string | number | bigint | boolean | null | Buffer | ErrorReply | Reply[] | Map<string, Reply>;

/** An array or map whose header has been read. A map has its keys and values as alternating items. */
class Aggregate {
  readonly items: Reply[] = [];
  readonly length: number;
  readonly #isMap: boolean;

  constructor(count: number, isMap: boolean) {
    this.length = isMap ? 2 * count : count;
    this.#isMap = isMap;
  }

  toReply(): Reply {
    const { items } = this;
    if (!this.#isMap) return items;
    const map = new Map<string, Reply>();
    for (let at = 0; at < items.length; at += 2) map.set(replyToText(items[at]), items[at + 1] as Reply);
    return map;
  }
}

export class ReplyReader {
  #bytes: Buffer = Buffer.alloc(0);
  #at = 0;
  /** Chunks wait here until they complete a bulk string, because joining them one by one takes quadratic time. */
  #queued: Buffer[] = [];
  #queuedBytes = 0;
  /** How far an incomplete bulk string extends beyond `#bytes`. */
  #missingBytes = 0;
  /** Partially received arrays and maps, outermost first. They are kept so that no item is parsed twice. */
  readonly #open: Aggregate[] = [];
  /** The number of bytes already parsed of the partially received reply. */
  #openBytes = 0;

  push(chunk: Buffer): void {
    this.#queued.push(chunk);
    this.#queuedBytes += chunk.length;
    if (this.#queuedBytes < this.#missingBytes) return;
    const rest = this.#bytes.subarray(this.#at);
    this.#bytes = rest.length === 0 ? chunk : Buffer.concat([rest, ...this.#queued]);
    this.#queued = [];
    this.#at = this.#queuedBytes = this.#missingBytes = 0;
  }

  /** The number of received bytes that are not part of a complete reply yet. */
  get unreadBytes(): number {
    return this.#openBytes + this.#bytes.length - this.#at + this.#queuedBytes;
  }

  /** Returns the next complete reply, or `undefined` if more bytes are needed. Throws on invalid RESP. */
  next(): Reply | undefined {
    for (;;) {
      const innermost = this.#open.at(-1);
      const isComplete = innermost !== undefined && innermost.items.length >= innermost.length;
      const start = this.#at;
      const element = isComplete ? this.#open.pop()?.toReply() : this.#read();
      if (element === undefined) {
        this.#at = start;
        return undefined;
      }
      this.#openBytes += this.#at - start;
      const parent = this.#open.at(-1);
      if (element instanceof Aggregate) this.#open.push(element);
      else if (parent !== undefined) parent.items.push(element);
      else {
        this.#openBytes = 0;
        return element;
      }
    }
  }

  #read(): Reply | Aggregate | undefined {
    const end = this.#bytes.indexOf('\r\n', this.#at, 'latin1');
    if (end < 0) return undefined;
    const kind = String.fromCharCode(this.#bytes[this.#at] as number);
    const line = this.#bytes.toString('utf8', this.#at + 1, end);
    this.#at = end + 2;
    switch (kind) {
      case '+':
        return line;
      case '-':
        return new ErrorReply(line);
      case ':':
      case ',':
        return Number(line);
      case '(':
        return BigInt(line);
      case '#':
        return line === 't';
      case '_':
        return null;
      case '$':
      case '=':
      case '!':
        return this.#bulk(kind, Number(line));
      case '*':
      case '~':
      case '>':
      case '%':
        return line === '-1' ? null : new Aggregate(Number(line), kind === '%');
      default:
        throw new Error(`not RESP: ${JSON.stringify(kind + line.slice(0, 100))}`);
    }
  }

  #bulk(kind: string, size: number): Reply | undefined {
    if (size === -1) return null;
    this.#missingBytes = Math.max(0, this.#at + size + 2 - this.#bytes.length);
    if (this.#missingBytes > 0) return undefined;
    const bytes = this.#bytes.subarray(this.#at, this.#at + size);
    this.#at += size + 2;
    if (this.#bytes.readUInt16BE(this.#at - 2) !== CRLF) throw new Error('bulk string is not terminated by CRLF');
    if (kind === '!') return new ErrorReply(bytes.toString('utf8'));
    return kind === '=' ? bytes.subarray(4) : bytes;
  }
}

/** Formats a reply as text, for comparisons and failure messages. */
export function replyToText(reply: Reply | undefined): string {
  if (Buffer.isBuffer(reply)) return reply.toString('latin1');
  if (reply instanceof ErrorReply) return reply.message;
  if (Array.isArray(reply)) return `[${reply.map((item) => replyToText(item)).join(', ')}]`;
  if (reply instanceof Map) return replyToText([...reply].flat());
  return String(reply);
}
