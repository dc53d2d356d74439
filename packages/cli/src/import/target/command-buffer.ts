/** Encodes many commands into one growing buffer, without allocating for each of them. */
import { copyBytes, enlarged } from '@torc/base/bytes';
import { ARRAY, BULK, writeHeader, writeLineEnd } from '@torc/wire/resp/encode-command';

/** A string must be ASCII. */
export type CommandArgument = Uint8Array | string;

export type CommandWriter = Pick<CommandBuffer, 'begin' | 'word' | 'command'>;

const FIRST_BYTES = 64 * 1024;
/** Enough for a type byte, a length and two line ends. */
const FRAME_BYTES = 16;

export class CommandBuffer {
  bytes: Uint8Array = new Uint8Array(FIRST_BYTES);
  end = 0;
  commandCount = 0;

  /** Starts a command, which the caller completes with `argumentCount` calls of `word`. */
  begin(name: CommandArgument, argumentCount: number): void {
    this.#reserve(FRAME_BYTES);
    this.end = writeHeader(this.bytes, this.end, ARRAY, argumentCount + 1);
    this.commandCount += 1;
    this.word(name);
  }

  word(word: CommandArgument): void {
    const { length } = word;
    this.#reserve(length + FRAME_BYTES);
    const { bytes } = this;
    const end = writeHeader(bytes, this.end, BULK, length);
    if (typeof word === 'string') for (let at = 0; at < length; at += 1) bytes[end + at] = word.charCodeAt(at);
    else copyBytes(word, 0, length, bytes, end);
    this.end = writeLineEnd(bytes, end + length);
  }

  command(name: CommandArgument, ...args: readonly CommandArgument[]): void {
    this.begin(name, args.length);
    for (const arg of args) this.word(arg);
  }

  /** Appends commands that are already encoded. */
  append(encoded: Uint8Array, commandCount: number): void {
    this.#reserve(encoded.length);
    this.bytes.set(encoded, this.end);
    this.end += encoded.length;
    this.commandCount += commandCount;
  }

  clear(): void {
    this.end = 0;
    this.commandCount = 0;
  }

  #reserve(moreBytes: number): void {
    if (this.end + moreBytes <= this.bytes.length) return;
    this.bytes = enlarged(this.bytes, Math.max(this.end + moreBytes + FIRST_BYTES, 2 * this.bytes.length));
  }
}
