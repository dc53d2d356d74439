/** Encodes one connection's requests, one at a time, and checks the replies. It allocates nothing for a request. */
import type { Dataset } from '../load/dataset.ts';

const WAIT = '*3\r\n$4\r\nWAIT\r\n$1\r\n1\r\n$1\r\n0\r\n';
const [LF, DOLLAR, MINUS, ZERO] = [0x0a, 0x24, 0x2d, 0x30];
const MAX_ERROR_BYTES = 4096;

export type ReplyState = 'incomplete' | 'correct' | 'failed';

export class Exchange {
  readonly #dataset: Dataset;
  readonly #set: Buffer;
  readonly #get: Buffer;
  readonly #correctSetReplies: readonly Buffer[];
  readonly #setReplyLines: number;
  readonly #reply: Buffer;
  #replyBytes = 0;
  #isSet = false;
  #key = 0;

  /** With `waits`, each SET is followed by `WAIT 1 0`, to which one or two replicas must answer. */
  constructor(dataset: Dataset, waits: boolean) {
    this.#dataset = dataset;
    this.#set = Buffer.from(dataset.setTemplate + (waits ? WAIT : ''));
    this.#get = Buffer.from(dataset.getTemplate);
    this.#correctSetReplies = (waits ? [':1\r\n', ':2\r\n'] : ['']).map((last) => Buffer.from(`+OK\r\n${last}`));
    this.#setReplyLines = waits ? 2 : 1;
    this.#reply = Buffer.alloc(dataset.valueBytes + MAX_ERROR_BYTES);
  }

  /** Describes the last request and its reply. */
  get failureText(): string {
    const reply = this.#reply.toString('latin1', 0, Math.min(this.#replyBytes, 200));
    const isValue = /^\$\d/.test(reply);
    return `${this.#isSet ? 'SET' : 'GET'} returned ${isValue ? 'a wrong value' : JSON.stringify(reply.trimEnd())}`;
  }

  /** Returns the bytes of the request. They are valid until the next call. */
  begin(isSet: boolean, key: number): Buffer {
    this.#isSet = isSet;
    this.#key = key;
    this.#replyBytes = 0;
    if (isSet) this.#dataset.patchSet(this.#set, 0, key);
    else this.#dataset.patchGet(this.#get, key);
    return isSet ? this.#set : this.#get;
  }

  /** Takes the next `length` bytes of the reply. */
  receive(bytes: Buffer, length: number): ReplyState {
    this.#replyBytes += bytes.copy(this.#reply, this.#replyBytes, 0, length);
    if (this.#replyBytes === this.#reply.length) return 'failed';
    if (!this.#isSet) {
      if (!this.#hasGetReply()) return 'incomplete';
      return this.#dataset.isReplyTo(this.#key, this.#reply, this.#replyBytes) ? 'correct' : 'failed';
    }
    if (this.#endOfLines(this.#setReplyLines) < 0) return 'incomplete';
    for (const correct of this.#correctSetReplies) {
      if (correct.compare(this.#reply, 0, this.#replyBytes) === 0) return 'correct';
    }
    return 'failed';
  }

  #hasGetReply(): boolean {
    const headerBytes = this.#endOfLines(1);
    if (headerBytes < 0) return false;
    if (this.#reply[0] !== DOLLAR || this.#reply[1] === MINUS) return true;
    let valueBytes = 0;
    for (let at = 1; at < headerBytes - 2; at += 1) valueBytes = 10 * valueBytes + (this.#reply[at] as number) - ZERO;
    return this.#replyBytes >= headerBytes + valueBytes + 2;
  }

  /** Returns the offset after the first `count` lines of the reply, or -1 if they have not all arrived. */
  #endOfLines(count: number): number {
    for (let at = 0, left = count; at < this.#replyBytes; at += 1) {
      if (this.#reply[at] === LF && (left -= 1) === 0) return at + 1;
    }
    return -1;
  }
}
