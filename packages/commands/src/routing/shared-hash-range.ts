/** Decides whether all keys of a command have the same leader. */
import { slotOf } from '@torc/base/position';
import { isUnsharded, type RouterApi } from '@torc/ring/request';
import type { Call } from '../call.ts';
import type { Command } from '../command.ts';
import { CROSS_DATABASE_ERROR } from '../errors.ts';
import { keyArguments, singleKeyArgIndex } from '../table/keys.ts';

/** Clients receive this text through `routingErrorReply`. */
export const CROSS_SLOT = "CROSSSLOT Keys in request don't hash to the same slot: give them the same hash tag";

/** Whether a `HashRangeOfKeysFinder.problem` says that the keys are in different slots or databases. */
export function isCrossSlotProblem(problem: string | undefined): boolean {
  return problem === CROSS_SLOT || problem === CROSS_DATABASE_ERROR;
}

/** Adds the further remedy to an error about keys in different slots of `db`. */
export function withCrossSlotAdvice(call: Call, error: string, db: number = call.db): string {
  if (error === CROSS_DATABASE_ERROR) return error;
  return `${error}, or make this an unsharded database with ${call.node.advice.unshard(db)}`;
}

/** The error reply for a `HashRangeOfKeysFinder.problem`. */
export function routingErrorReply(call: Call, problem: string): string {
  return isCrossSlotProblem(problem) ? withCrossSlotAdvice(call, problem) : problem;
}

/** The error reply for a database that does not exist, or whose layout is changing. */
export function unroutableError(leaders: RouterApi, db: number): string {
  return leaders.partitionAt(db, 0) === undefined
    ? `ERR there is no database ${db}`
    : `UNAVAILABLE the layout of database ${db} is changing: try again, and run torc db if this persists`;
}

/**
 * Finds the hash range of the one partition that contains all given keys. In a sharded database the keys must
 * also share a slot, because keys in different slots may be separated when partitions split.
 */
export class HashRangeOfKeysFinder {
  rangeId: number | undefined;
  /** The error reply if the keys are not all in one slot and partition. */
  problem: string | undefined;
  /** The ring position of the first key. */
  position = 0;
  readonly leaders: RouterApi;

  constructor(leaders: RouterApi) {
    this.leaders = leaders;
  }

  addPosition(bucket: number, position: number): void {
    const rangeId = this.leaders.rangeIdAt(bucket, position);
    if (rangeId === undefined) {
      this.problem ??= unroutableError(this.leaders, bucket);
    } else if (this.rangeId === undefined) {
      this.rangeId = rangeId;
      this.position = position;
    } else if (isUnsharded(rangeId) || isUnsharded(this.rangeId)) {
      if (this.rangeId !== rangeId) this.problem ??= CROSS_DATABASE_ERROR;
    } else if (slotOf(this.position) !== slotOf(position)) {
      this.problem ??= CROSS_SLOT;
    } else if (this.rangeId !== rangeId) {
      this.problem ??= CROSS_DATABASE_ERROR;
    }
  }

  addKeys(call: Call, command: Command): void {
    const { args } = call;
    if (command.places !== undefined) {
      for (const { bucket, position } of command.places(call)) this.addPosition(bucket, position);
      return;
    }
    const only = singleKeyArgIndex(command, args);
    if (only > 0) return this.#addArgument(call, only);
    for (const arg of keyArguments(command, args)) {
      this.#addArgument(call, arg);
      // Only the first error is reported.
      if (this.problem !== undefined) return;
      // The other keys are in the same database, and so in the same range if that is unsharded.
      if (isUnsharded(this.rangeId as number)) return;
    }
  }

  #addArgument({ args, db, keyspace }: Call, arg: number): void {
    this.addPosition(db, keyspace.positionOf(db, args.bytes, args.starts[arg] as number, args.ends[arg] as number));
  }
}
