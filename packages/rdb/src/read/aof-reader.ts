/**
 * A streaming reader for the commands of an append-only file. It is used like `RdbReader`.
 *
 *     file       = (command | annotation)*
 *     command    = "*" count CRLF ("$" length CRLF bytes CRLF)*
 *     annotation = "#" text LF                                     such as the timestamp "#TS:1700000000"
 */
import { CodecError } from '@torc/base/errors';
import { DEFAULT_MAX_STRING_BYTES, OVERSIZED_STRING_SENTINEL, RdbInput, type ResumableParser } from './input.ts';

export interface AofCommand {
  /** The name and the arguments. They may be views of larger buffers. */
  readonly args: readonly Uint8Array[];
  /** An estimate of the memory that `args` takes. */
  readonly sizeBytes: number;
  /** Whether an argument exceeded the size limit. It is then replaced by an empty string in `args`. */
  readonly isOversized: boolean;
}

const MAX_COMMAND_BYTES: number = 256 * 1024 * 1024;
/** The estimated memory overhead per argument. */
const ARGUMENT_BYTES = 100;
const MAX_DIGITS = 15;
const [ANNOTATION, ARRAY, BULK, CR, LF, ZERO] = [0x23, 0x2a, 0x24, 0x0d, 0x0a, 0x30];

export class AofReader {
  readonly #input = new RdbInput(DEFAULT_MAX_STRING_BYTES);
  readonly #commands = this.#file();
  readonly #startOffset: number;
  /** The end of the latest complete command or annotation. */
  #end = 0;

  /** `startOffset` is the size of the RDB preamble. It is added to the positions in error messages. */
  constructor(startOffset: number) {
    this.#startOffset = startOffset;
  }

  /** The size of the incomplete command at the end of the input, once `next` has returned `undefined`. */
  get unfinishedBytes(): number {
    return this.#input.offset + this.#input.unreadBytes - this.#end;
  }

  push(chunk: Uint8Array): void {
    this.#input.push(chunk);
  }

  /** Returns `undefined` if the reader needs more input. Throws a `CodecError` for an invalid file. */
  next(): AofCommand | undefined {
    return this.#commands.next().value ?? undefined;
  }

  *#file(): Generator<AofCommand | undefined, void, void> {
    const input = this.#input;
    for (;;) {
      const first = input.tryByte() ?? (yield* input.byte());
      if (first === ANNOTATION) while ((yield* input.byte()) !== LF);
      else if (first !== ARRAY) throw this.#damaged();
      const command = first === ARRAY ? yield* this.#command() : undefined;
      this.#end = input.offset;
      if (command !== undefined) yield command;
    }
  }

  *#command(): ResumableParser<AofCommand> {
    const input = this.#input;
    const args: Uint8Array[] = [];
    let sizeBytes = 0;
    let isOversized = false;
    for (let left = yield* this.#number(); left > 0; left -= 1) {
      if ((input.tryByte() ?? (yield* input.byte())) !== BULK) throw this.#damaged();
      const length = yield* this.#number();
      const fits = length <= DEFAULT_MAX_STRING_BYTES;
      sizeBytes += ARGUMENT_BYTES + (fits ? length : 0);
      if (sizeBytes > MAX_COMMAND_BYTES) {
        throw new CodecError(`the command at byte ${this.#position()} exceeds 256 MiB: run BGREWRITEAOF on the source`);
      }
      if (!fits) yield* input.skipRaw(length);
      args.push(fits ? yield* input.raw(length) : OVERSIZED_STRING_SENTINEL);
      isOversized ||= !fits;
      const cr = input.tryByte() ?? (yield* input.byte());
      if (cr !== CR || (input.tryByte() ?? (yield* input.byte())) !== LF) throw this.#damaged();
    }
    if (args.length === 0) throw this.#damaged();
    return { args, sizeBytes, isOversized };
  }

  /** Reads a decimal number and the end of its line. */
  *#number(): ResumableParser<number> {
    const input = this.#input;
    for (let value = 0, digits = 0; digits <= MAX_DIGITS; digits += 1) {
      const byte = input.tryByte() ?? (yield* input.byte());
      if (byte === CR && digits > 0 && (input.tryByte() ?? (yield* input.byte())) === LF) return value;
      if (byte < ZERO || byte > ZERO + 9) break;
      value = 10 * value + byte - ZERO;
    }
    throw this.#damaged();
  }

  #position(): number {
    return this.#startOffset + this.#end;
  }

  #damaged(): CodecError {
    return new CodecError(
      `the append-only file is damaged at byte ${this.#position()}: ` +
        'redis-check-aof --fix on a copy keeps the commands before that',
    );
  }
}
