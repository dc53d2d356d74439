/** The arguments and the reply that HSCAN, SSCAN and ZSCAN share. */
import { Glob } from '@torc/base/glob';
import type { FieldValueMap } from '@torc/collections/field-value-map';
import { SYNTAX_ERROR } from '../args.ts';
import type { Call } from '../call.ts';
import { CommandAborted } from '../errors.ts';
import { parseCursorArg, DEFAULT_KEYS_PER_SCAN_PAGE } from '../keys/scan.ts';
import type { TimeSlicedSteps } from '../slicing/sliced.ts';
import { ENTRIES_PER_YIELD } from '../slicing/yield-pacer.ts';
import { parseSafeIntegerArg } from '../values/number-args.ts';
import { prependReplyHeader } from './prepend-reply-header.ts';

export const SCAN_SYNTAX = 'key cursor:integer [MATCH pattern:pattern] [COUNT count:integer]';

/**
 * Redis returns a collection in one page while it is in a compact encoding, and programs rely on that. These are its
 * default limits for those encodings.
 */
export const REDIS_COMPACT_ENCODING_LIMITS = {
  elements: 128,
  hashFields: 512,
  integers: 512,
  elementBytes: 64,
} as const;

/** A scan that goes beyond COUNT checks after this many entries whether the collection is still compact. */
const COMPACT_STEP = 16;

/** A page ends at this size, whatever its COUNT. A leader can still forward such a reply. */
const MAX_PAGE_BYTES: number = 16 * 1024 * 1024;

/** As in Redis, the cursor is checked before the key is opened, and the options only if the key exists. */
export class ElementScan {
  /** False after the option NOVALUES. */
  hasValues = true;
  readonly #call: Call;
  readonly #cursor: number;
  #count = DEFAULT_KEYS_PER_SCAN_PAGE;
  #glob: Glob | undefined;

  constructor(call: Call) {
    const cursor = parseCursorArg(call, 2);
    if (cursor === undefined) throw new CommandAborted('ERR invalid cursor');
    this.#call = call;
    this.#cursor = cursor;
  }

  replyEmpty(): void {
    this.#call.reply.value(['0', []]);
  }

  /**
   * Parses the options, and replies with one page. `write` is called with the map's cursor at each matching entry, and
   * returns the number of values that it has added to the reply. The page goes on for as long as `isCompact` returns
   * true for every entry.
   */
  *replyPage(
    map: Pick<FieldValueMap, 'scan' | 'field'>,
    write: () => number,
    isCompact: () => boolean,
    acceptsNoValues = false,
  ): TimeSlicedSteps {
    this.#parseOptions(acceptsNoValues);
    const glob = this.#glob;
    const { reply } = this.#call;
    const beginBytes = reply.end;
    let length = 0;
    let goesOn = true as boolean;
    const visit = (): void => {
      goesOn &&= isCompact();
      const { bytes, start, end } = map.field();
      if (glob === undefined || glob.matches(bytes, start, end)) length += write();
    };
    let next = map.scan(this.#cursor, Math.min(this.#count, ENTRIES_PER_YIELD), visit);
    for (let left = this.#count - ENTRIES_PER_YIELD; left > 0 && next !== 0; left -= ENTRIES_PER_YIELD) {
      if (reply.end - beginBytes >= MAX_PAGE_BYTES) break;
      yield;
      next = map.scan(next, Math.min(left, ENTRIES_PER_YIELD), visit);
    }
    while (next !== 0 && goesOn) next = map.scan(next, COMPACT_STEP, visit);
    prependReplyHeader(this.#call, () => {
      reply.array(2);
      reply.text(String(next));
      reply.array(length);
    });
  }

  #parseOptions(acceptsNoValues: boolean): void {
    const call = this.#call;
    for (let at = 3; at < call.args.count; at += 1) {
      const hasOperand = at + 1 < call.args.count;
      if (hasOperand && call.isWord(at, 'count')) {
        at += 1;
        this.#count = parseSafeIntegerArg(call.args, at);
        if (this.#count < 1) throw new CommandAborted(SYNTAX_ERROR);
      } else if (hasOperand && call.isWord(at, 'match')) {
        at += 1;
        const glob = new Glob(call.copy(at));
        this.#glob = glob.isAll ? undefined : glob;
      } else if (acceptsNoValues && call.isWord(at, 'novalues')) this.hasValues = false;
      else throw new CommandAborted(SYNTAX_ERROR);
    }
  }
}
