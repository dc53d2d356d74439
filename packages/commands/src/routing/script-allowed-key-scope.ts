/**
 * The keys that a script may use on a ring: those of one slot, or of one database if it is unsharded. A script that
 * uses another key is run again as a command across slots.
 */
import { slotOf } from '@torc/base/position';
import { isUnsharded, type RouterApi } from '@torc/ring/request';
import type { LockedKeySet } from '@torc/node/store/key-lock';
import type { AcquiredRecords } from '@torc/ring/transactions/acquired-records';
import { Restart } from '@torc/node/scheduling/restart';
import type { Call } from '../call.ts';
import type { Command } from '../command.ts';
import { CROSS_DATABASE_ERROR, TorcLimitError } from '../errors.ts';
import { supportsCrossSlotCommands } from '../cross-slot/support.ts';
import { ScriptResendNeededError } from './script-context.ts';
import { withCrossSlotAdvice, unroutableError } from './shared-hash-range.ts';
import { keyArguments, singleKeyArgIndex, commandKeys } from '../table/keys.ts';
import { positionAt } from './slot-comparison.ts';

const OTHER_SLOT =
  'CROSSSLOT the script used a key of another slot, so nothing was written: give its keys the same hash tag';

/** Returns `undefined` on a standalone node, where a script may use any key. */
export function scriptAllowedKeyScopeOf({ origin, ringHost }: Call): ScriptAllowedKeyScope | undefined {
  if (ringHost === undefined) return undefined;
  const { localScriptAt, partition, scriptContext } = origin;
  if (localScriptAt !== undefined) return new ScriptAllowedKeyScope(ringHost.leaders, partition, localScriptAt, false);
  if (scriptContext === undefined)
    throw new TorcLimitError('ERR malformed forwarded command: a script lacks its context');
  return new ScriptAllowedKeyScope(ringHost.leaders, partition, scriptContext.position, scriptContext.isGuess);
}

/** The keys that a long script locks. */
export function keysLockedByScript(call: Call): LockedKeySet {
  return scriptAllowedKeyScopeOf(call) ?? { covers: () => true };
}

export class ScriptAllowedKeyScope implements LockedKeySet {
  readonly partition: number;
  readonly #leaders: RouterApi;
  readonly #position: number;
  readonly #isGuess: boolean;

  /** For `position` and `isGuess`, see `ForwardedScriptContext`. */
  constructor(leaders: RouterApi, partition: number, position: number, isGuess: boolean) {
    this.partition = partition;
    this.#leaders = leaders;
    this.#position = position;
    this.#isGuess = isGuess;
  }

  covers(bucket: number, position: number): boolean {
    const { partition } = this;
    const isInSlot = isUnsharded(partition) || slotOf(position) === slotOf(this.#position);
    return isInSlot && this.#leaders.partitionAt(bucket, position) === partition;
  }

  /** Throws a `TorcLimitError` unless all keys of a script's command are in the scope. */
  require(call: Call, command: Command): void {
    const { args, db } = call;
    if (call.origin.crossSlot !== undefined) return requestKeys(call, command, call.origin.crossSlot);
    if (command.places !== undefined) {
      for (const { bucket, position } of command.places(call)) this.#requireKey(call, bucket, position);
      return;
    }
    // All keys of an unsharded database are in one partition, so they need not be hashed.
    if (isUnsharded(this.partition) && this.#allows(db, this.#position)) return;
    const only = singleKeyArgIndex(command, args);
    if (only > 0) this.#requireKey(call, db, positionAt(args, only));
    else for (const arg of keyArguments(command, args)) this.#requireKey(call, db, positionAt(args, arg));
  }

  #allows(bucket: number, position: number): boolean {
    return this.covers(bucket, position) && this.#leaders.admits(this.partition, bucket);
  }

  #requireKey(call: Call, bucket: number, position: number): void {
    const leaders = this.#leaders;
    if (this.#allows(bucket, position)) return;
    const isOtherDatabase = !this.covers(bucket, this.#position);
    if (!isOtherDatabase && !leaders.admits(this.partition, bucket)) {
      throw new TorcLimitError(unroutableError(leaders, bucket));
    }
    if (!isOtherDatabase && this.#isGuess) throw new ScriptResendNeededError(position);
    if (supportsCrossSlotCommands(call, bucket)) throw new Restart({ kind: 'cross-slot' });
    throw new TorcLimitError(withCrossSlotAdvice(call, isOtherDatabase ? CROSS_DATABASE_ERROR : OTHER_SLOT, bucket));
  }
}

/** Has all keys of a command fetched in one round, as soon as the command misses one of them. */
function requestKeys(call: Call, command: Command, records: AcquiredRecords): void {
  records.needsRoom ||= command.needsRoom && !call.session.allowsOom && !records.isTrial;
  for (const key of commandKeys(command, call)) {
    if (!supportsCrossSlotCommands(call, key.bucket)) throw new TorcLimitError(CROSS_DATABASE_ERROR);
    if (command.coversDatabase !== true) records.request(key);
  }
}
