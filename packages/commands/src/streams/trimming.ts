/** The options with which XADD and XTRIM remove a stream's oldest entries. */
import { entryIdAt, type Stream } from '@torc/collections/types/stream';
import type { StreamId } from '@torc/collections/types/stream-id';
import { type CommandArgs, isKeywordArg } from '../args.ts';
import { abortCommand } from '../errors.ts';
import type { TimeSlicedSteps } from '../slicing/sliced.ts';
import { parseSafeIntegerArg } from '../values/number-args.ts';
import { parseEntryDeletionPolicyArg, type EntryDeletionPolicy, GroupsReferringToEntryFinder } from './references.ts';
import { parseIdArg, argEqualsChar } from './stream-args.ts';

/**
 * `~` leaves a surplus that has fewer entries and fewer bytes than a block, as Redis does with its default settings.
 * Most calls of XADD with small entries then leave the front of the stream alone.
 */
const BLOCK_ENTRIES = 100;
const BLOCK_BYTES = 4096;
const DEFAULT_LIMIT = 10_000;

export class TrimOptions {
  /** The maximum length, or the minimum ID. */
  #threshold: number | StreamId | undefined;
  #isApproximate = false;
  #limit: number | undefined;
  #policy: EntryDeletionPolicy | undefined;

  /** Parses the option at `arg`, and returns the index after it. Returns `arg` if there is no such option. */
  parse(args: CommandArgs, arg: number): number {
    if (this.#policy === undefined) {
      this.#policy = parseEntryDeletionPolicyArg(args, arg);
      if (this.#policy !== undefined) return arg + 1;
    }
    if (arg + 1 === args.count) return arg;
    const isLength = isKeywordArg(args, arg, 'maxlen');
    if (isLength || isKeywordArg(args, arg, 'minid')) return this.#parseThreshold(args, arg + 1, isLength);
    if (!isKeywordArg(args, arg, 'limit')) return arg;
    this.#limit = parseSafeIntegerArg(args, arg + 1);
    return this.#limit < 0 ? abortCommand('ERR The LIMIT argument must be >= 0.') : arg + 2;
  }

  /** Checks the combination of the options. */
  validate(isRequired: boolean): void {
    if (this.#threshold === undefined) {
      if ((this.#limit ?? 0) > 0)
        abortCommand('ERR syntax error, LIMIT cannot be used without specifying a trimming strategy');
      if (isRequired) abortCommand('ERR syntax error, XTRIM must be called with a trimming strategy');
    }
    if (this.#limit !== undefined && !this.#isApproximate) {
      abortCommand('ERR syntax error, LIMIT cannot be used without the special ~ option');
    }
  }

  /** Whether the groups must be searched, which only `applyInSteps` does. */
  get involvesGroups(): boolean {
    return this.#policy === 'delref' || this.#policy === 'acked';
  }

  /** Removes the surplus in O(log n), whatever refers to it. Returns the number of entries that were removed. */
  apply(stream: Stream): number {
    const count = this.#removable(stream);
    if (count > 0) stream.removeRange(0, count);
    return count;
  }

  /** Like `apply`, and follows the policy for references. */
  *applyInSteps(stream: Stream): TimeSlicedSteps<number> {
    if (!this.involvesGroups) return this.apply(stream);
    const count = this.#removable(stream);
    if (count === 0) return 0;
    const references = new GroupsReferringToEntryFinder(stream);
    if (this.#policy === 'acked' && references.hasGroups) {
      // To reach a length, newer entries are removed in place of those that must stay.
      const candidates = typeof this.#threshold === 'number' ? stream.length : this.#surplus(stream);
      return yield* removeUnreferenced(stream, references, candidates, count);
    }
    yield* references.removePendingThrough(entryIdAt(stream.cursorAt(count - 1)));
    stream.removeRange(0, count);
    return count;
  }

  /** The number of entries beyond the threshold. */
  #surplus(stream: Stream): number {
    const threshold = this.#threshold;
    if (threshold === undefined) return 0;
    return typeof threshold === 'number' ? Math.max(0, stream.length - threshold) : stream.countBefore(threshold);
  }

  /** The part of the surplus that this command may remove. */
  #removable(stream: Stream): number {
    const surplus = this.#surplus(stream);
    if (!this.#isApproximate) return surplus;
    const count = this.#limit === 0 ? surplus : Math.min(surplus, this.#limit ?? DEFAULT_LIMIT);
    const rest = count < stream.length ? count % BLOCK_ENTRIES : 0;
    return rest === 0 || stream.cursorAt(count - rest).valuesFill(rest, BLOCK_BYTES) ? count : count - rest;
  }

  #parseThreshold(args: CommandArgs, first: number, isLength: boolean): number {
    if (this.#threshold !== undefined) {
      abortCommand('ERR syntax error, MAXLEN and MINID options at the same time are not compatible');
    }
    const hasRoom = first + 1 < args.count;
    this.#isApproximate = hasRoom && argEqualsChar(args, first, '~');
    const arg = this.#isApproximate || (hasRoom && argEqualsChar(args, first, '=')) ? first + 1 : first;
    this.#threshold = isLength ? parseSafeIntegerArg(args, arg) : parseIdArg(args, arg);
    if (typeof this.#threshold === 'number' && this.#threshold < 0)
      abortCommand('ERR The MAXLEN argument must be >= 0.');
    return arg + 1;
  }
}

/** Removes up to `maxCount` of the oldest `candidates` entries, and skips referenced ones. Returns their number. */
function* removeUnreferenced(
  stream: Stream,
  references: GroupsReferringToEntryFinder,
  candidates: number,
  maxCount: number,
): TimeSlicedSteps<number> {
  const end = Math.min(candidates, stream.countThrough(yield* references.lastReadByAll()));
  let removed = 0;
  // Adjacent entries are removed together, which detaches whole pages. The pending run starts at rank `kept`.
  let kept = 0;
  let run = 0;
  for (let seen = 0; seen < end && removed + run < maxCount; seen += 1) {
    if (yield* references.isReferenced(entryIdAt(stream.cursorAt(kept + run)))) {
      if (run > 0) stream.removeRange(kept, run);
      removed += run;
      kept += 1;
      run = 0;
    } else run += 1;
  }
  if (run > 0) stream.removeRange(kept, run);
  return removed + run;
}
