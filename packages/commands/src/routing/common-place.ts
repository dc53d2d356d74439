/** Where the leaders of keys are to be found, and whether one of them has all that are to change together. */
import { positionOf, slotOf } from '@torc/base/position';
import type { LeaderApi } from '@torc/node/request';
import { keyArguments } from '../table/keys.ts';
import type { Command } from '../command.ts';
import type { Session } from '../session.ts';

export const CROSS_SLOT = "CROSSSLOT Keys in request don't hash to the same slot";

const OTHER_PLACES =
  'CROSSSLOT these buckets keep their copies in different places: nothing is done in both at one moment';

/** Whether leaders run the command: those that have the records of its keys. */
export function isLed({ host, transaction }: Session, { keys, name }: Command): boolean {
  if (host === undefined) return false;
  if (name === 'exec') return transaction?.isOpen === true && !transaction.isSpoilt;
  // Inside MULTI it is refused.
  if (name === 'watch') return transaction?.isOpen !== true;
  // That tells of all copies.
  return keys[0] > 0 && name !== 'torc.explain';
}

/** The one place that keys have in common. A slot keeps its keys together whatever becomes of the ring, so nothing less will do. */
export class CommonPlace {
  arc: number | undefined;
  /** Why there is none. */
  problem: string | undefined;
  readonly #leaders: LeaderApi;
  #slot = 0;

  constructor(leaders: LeaderApi) {
    this.#leaders = leaders;
  }

  take(bucket: number, position: number): void {
    const arc = this.#leaders.arcAt(bucket, position);
    if (arc === undefined) {
      this.problem ??= `ERR there is no bucket ${bucket}`;
    } else if (this.arc === undefined) {
      this.arc = arc;
      this.#slot = slotOf(position);
    } else if (this.#slot !== slotOf(position)) {
      this.problem ??= CROSS_SLOT;
    } else if (this.arc !== arc) {
      this.problem ??= OTHER_PLACES;
    }
  }

  /** The keys of the session's command. */
  takeKeys(session: Session, command: Command): void {
    const { args, db } = session;
    if (command.places !== undefined) {
      for (const { bucket, position } of command.places(session)) this.take(bucket, position);
      return;
    }
    for (const arg of keyArguments(command, args.count)) {
      this.take(db, positionOf(args.bytes, args.starts[arg] as number, args.ends[arg] as number));
    }
  }
}
