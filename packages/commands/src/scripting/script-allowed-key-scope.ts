/** The keys that a script may use on a ring: those of one slot, or of one unsharded database. */
import { ringPositionOf, slotOf } from '@torc/base/position';
import { isUnsharded, type RouterApi } from '@torc/node/request';
import type { LockedKeySet } from '@torc/node/store/key-lock';
import type { CommandArgs } from '../args.ts';
import type { Call } from '../call.ts';
import type { Command } from '../command.ts';
import { TorcLimitError } from '../errors.ts';
import { ScriptResendNeededError } from '../routing/script-context.ts';
import {
  appendUnshardDatabaseAdviceToError,
  CROSS_DATABASE_ERROR,
  unroutableError,
} from '../routing/shared-hash-range.ts';
import { keyArguments, singleKeyArgIndex } from '../table/keys.ts';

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
    if (command.places !== undefined) {
      for (const { bucket, position } of command.places(call)) this.#requireKey(bucket, position);
      return;
    }
    // All keys of an unsharded database are in one partition, so they need not be hashed.
    if (isUnsharded(this.partition) && this.#allows(db, this.#position)) return;
    const only = singleKeyArgIndex(command, args);
    if (only > 0) this.#requireKey(db, positionAt(args, only));
    else for (const arg of keyArguments(command, args)) this.#requireKey(db, positionAt(args, arg));
  }

  #allows(bucket: number, position: number): boolean {
    return this.covers(bucket, position) && this.#leaders.admits(this.partition, bucket);
  }

  #requireKey(bucket: number, position: number): void {
    const leaders = this.#leaders;
    if (this.#allows(bucket, position)) return;
    if (!this.covers(bucket, this.#position)) throw new TorcLimitError(CROSS_DATABASE_ERROR);
    if (!leaders.admits(this.partition, bucket)) throw new TorcLimitError(unroutableError(leaders, bucket));
    throw this.#isGuess
      ? new ScriptResendNeededError(position)
      : new TorcLimitError(appendUnshardDatabaseAdviceToError(OTHER_SLOT, bucket));
  }
}

function positionAt({ bytes, starts, ends }: CommandArgs, arg: number): number {
  return ringPositionOf(bytes, starts[arg] as number, ends[arg] as number);
}
