/** Brings bodies to leaders, and their replies back. */
import type { LedOutcome } from '@torc/node/leader/led-command';
import type { Command } from '../command.ts';
import type { RingHost } from '../ring/ring-host.ts';
import type { Session } from '../session.ts';
import { commandLevel } from './command-level.ts';

export interface Errand {
  readonly arc: number;
  readonly body: Uint8Array;
}

type Asked = Pick<Command, 'name' | 'writes'>;

export function bring(
  session: Session,
  { leaders, ring }: RingHost,
  { arc, body }: Errand,
  { name, writes }: Asked,
  ended: (outcome: LedOutcome) => void,
): void {
  const level = commandLevel(session, { name, writes });
  const deadlineMs = session.deadlineMs ?? ring.monotonicMs() + ring.options.deadlineMs;
  leaders.run({ arc, body, writes, level }, deadlineMs, ended);
}

/** As `bring`, of several at once. `ended` gets their outcomes in the same order. */
export function bringAll(
  session: Session,
  host: RingHost,
  errands: readonly Errand[],
  asked: Asked,
  ended: (outcomes: readonly LedOutcome[]) => void,
): void {
  const outcomes: LedOutcome[] = [];
  let missing = errands.length;
  if (missing === 0) return ended(outcomes);
  for (const [i, errand] of errands.entries()) {
    bring(session, host, errand, asked, (outcome) => {
      outcomes[i] = outcome;
      missing -= 1;
      if (missing === 0) ended(outcomes);
    });
  }
}

/** Notes for WAIT how many disks have all parts of the connection's last write. */
export function noteWrite(session: Session, outcomes: readonly LedOutcome[]): void {
  const disks = outcomes.map((outcome) => ('disks' in outcome ? outcome.disks : 0));
  session.lastLedDb = undefined;
  session.lastReplicas = disks.length === 0 ? 0 : Math.min(...disks);
}
