/**
 * A BY or GET pattern of SORT. Its first `*` stands for an element, which gives the name of a string. With `->field`
 * after the `*`, it names a field of a hash. `#` stands for the element itself. All text has one character per byte.
 */
import { latin1Bytes, latin1Text } from '@torc/base/bytes';
import { ringPositionOf } from '@torc/base/position';
import { HASH, STRING } from '@torc/base/record/value-type';
import { ByteSpan } from '@torc/collections/pages/span';
import { Restart } from '@torc/node/scheduling/restart';
import { argsFromValues } from '../args.ts';
import type { Call } from '../call.ts';
import { argBytes, openCollectionOfAnyType } from '../collection-access.ts';
import { TorcLimitError } from '../errors.ts';
import { hashFromCollection } from '../hashes/hash-access.ts';
import { countHitOrMiss } from '../key-access.ts';
import { supportsCrossSlotCommands } from '../cross-slot/support.ts';
import { recordCrossSlotSortPattern } from '../routing/multi-slot-use.ts';
import { withCrossSlotAdvice } from '../routing/shared-hash-range.ts';
import { copyKeyArg } from '../table/keys.ts';
import { loadWholeString } from '../values/paged-string-reads.ts';

const OTHER_SLOT =
  'CROSSSLOT a BY or GET pattern may name keys of other slots: put the hash tag of the sorted key before its *';

export class KeyPattern {
  readonly #call: Call;
  readonly #isElement: boolean;
  /** Undefined if the pattern has no `*`, and so names no key. */
  readonly #lookup: Call | undefined;
  readonly #prefix: string = '';
  readonly #suffix: string = '';
  readonly #field: ByteSpan | undefined;

  /** Aborts the command if the pattern may name keys that the leader of the key in argument 1 does not have. */
  constructor(call: Call, pattern: string) {
    this.#call = call;
    this.#isElement = pattern === '#';
    const star = pattern.indexOf('*');
    if (star < 0) return;
    const arrow = pattern.indexOf('->', star);
    const hasField = arrow >= 0 && arrow + 2 < pattern.length;
    this.#prefix = pattern.slice(0, star);
    this.#suffix = pattern.slice(star + 1, hasField ? arrow : undefined);
    this.#field = hasField ? ByteSpan.of(latin1Bytes(pattern.slice(arrow + 2))) : undefined;
    if (call.origin.crossSlot === undefined && !staysInSlot(call, this.#prefix)) {
      if (call.isUnsharded(call.db)) recordCrossSlotSortPattern(call, pattern);
      else if (supportsCrossSlotCommands(call, call.db)) throw new Restart({ kind: 'cross-slot' });
      else throw new TorcLimitError(withCrossSlotAdvice(call, OTHER_SLOT));
    }
    this.#lookup = call.nested(call.args, call.db);
  }

  /** Returns `undefined` if the key or field is missing, or if the key has another type. */
  valueFor(element: string): string | undefined {
    const lookup = this.#lookup;
    if (lookup === undefined) return this.#isElement ? element : undefined;
    const call = this.#call;
    if (this.#prefix.length + element.length + this.#suffix.length > call.node.limits.keyBytes) return undefined;
    const key = latin1Bytes(this.#prefix + element + this.#suffix);
    lookup.args = argsFromValues([key]);
    // Continue without a key of another slot, so that all such keys are fetched in one round. The command is repeated.
    if (call.origin.crossSlot?.request(copyKeyArg(lookup.args, call.db, 0)) === false) return undefined;
    const nowMs = call.node.wallMs();
    const collection = openCollectionOfAnyType(lookup, 0);
    if (this.#field === undefined) loadWholeString(lookup, 0);
    const { live, type, bytes, valueStart, valueEnd } = lookup.view;
    call.waitBatch = Math.max(call.waitBatch, lookup.waitBatch);
    countHitOrMiss(lookup, 0, live);
    if (!live) return undefined;
    if (this.#field === undefined) return type === STRING ? latin1Text(bytes, valueStart, valueEnd) : undefined;
    const value =
      collection !== undefined && type === HASH
        ? hashFromCollection(lookup, 0, collection, nowMs).get(this.#field)
        : undefined;
    return value === undefined ? undefined : bytesAsText(value);
  }
}

export function bytesAsText({ bytes, start, end }: ByteSpan): string {
  return latin1Text(bytes, start, end);
}

/** Whether all keys that start with `prefix` have the hash tag of the key in argument 1. */
function staysInSlot(call: Call, prefix: string): boolean {
  const { bytes, start, end } = argBytes(call, 1);
  const position = ringPositionOf(bytes, start, end);
  const open = prefix.indexOf('{');
  const hasTag = open >= 0 && prefix.indexOf('}', open) > open + 1;
  return hasTag && ringPositionOf(latin1Bytes(prefix), 0, prefix.length) === position;
}
