/** The options with which XADD and XTRIM remove a stream's oldest entries. */
import type { Stream } from '@torc/collections/types/stream';
import type { StreamId } from '@torc/collections/types/stream-id';
import { type CommandArgs, isWord } from '../args.ts';
import { abort, amountAt, idArg, isSymbol } from './stream-args.ts';

/**
 * `~` removes entries in multiples of this number, as Redis does with its default settings. Most calls of XADD then
 * leave the front of the stream alone.
 */
const APPROXIMATE_STEP = 100;
const DEFAULT_LIMIT = 10_000;

export class Trimming {
  /** The maximum length, or the minimum ID. */
  #threshold: number | StreamId | undefined;
  #isApproximate = false;
  #limit: number | undefined;

  /** Parses the option at `arg`, and returns the index after it. Returns `arg` if there is no such option. */
  parse(args: CommandArgs, arg: number): number {
    if (arg + 1 === args.count) return arg;
    const isLength = isWord(args, arg, 'maxlen');
    if (isLength || isWord(args, arg, 'minid')) return this.#parseThreshold(args, arg + 1, isLength);
    if (!isWord(args, arg, 'limit')) return arg;
    this.#limit = amountAt(args, arg + 1);
    return this.#limit < 0 ? abort('ERR The LIMIT argument must be >= 0.') : arg + 2;
  }

  /** Checks the combination of the options. */
  validate(isRequired: boolean): void {
    if (this.#threshold === undefined) {
      if ((this.#limit ?? 0) > 0)
        abort('ERR syntax error, LIMIT cannot be used without specifying a trimming strategy');
      if (isRequired) abort('ERR syntax error, XTRIM must be called with a trimming strategy');
    }
    if (this.#limit !== undefined && !this.#isApproximate) {
      abort('ERR syntax error, LIMIT cannot be used without the special ~ option');
    }
  }

  /** Returns the number of entries that were removed. */
  apply(stream: Stream): number {
    const threshold = this.#threshold;
    if (threshold === undefined) return 0;
    const { length } = stream;
    let count = typeof threshold === 'number' ? Math.max(0, length - threshold) : stream.countBefore(threshold);
    if (this.#isApproximate) {
      if (this.#limit !== 0) count = Math.min(count, this.#limit ?? DEFAULT_LIMIT);
      if (count < length) count -= count % APPROXIMATE_STEP;
    }
    if (count > 0) stream.removeOldest(count);
    return count;
  }

  #parseThreshold(args: CommandArgs, first: number, isLength: boolean): number {
    if (this.#threshold !== undefined) {
      abort('ERR syntax error, MAXLEN and MINID options at the same time are not compatible');
    }
    const hasRoom = first + 1 < args.count;
    this.#isApproximate = hasRoom && isSymbol(args, first, '~');
    const arg = this.#isApproximate || (hasRoom && isSymbol(args, first, '=')) ? first + 1 : first;
    this.#threshold = isLength ? amountAt(args, arg) : idArg(args, arg);
    if (typeof this.#threshold === 'number' && this.#threshold < 0) abort('ERR The MAXLEN argument must be >= 0.');
    return arg + 1;
  }
}
