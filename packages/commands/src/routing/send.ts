/** Brings bodies to leaders, and their replies back. */
import type { RequestOutcome } from '@torc/node/request';
import type { Command } from '../command.ts';
import type { RingHost } from '@torc/server/admin/ring-host';
import type { Session } from '../session.ts';
import { commandLevel } from './levels.ts';
import { isError } from './reply-parts.ts';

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
  ended: (outcome: RequestOutcome) => void,
): void {
  const level = commandLevel(session, { name, writes });
  const deadlineMs = session.deadlineMs ?? ring.monotonicMs() + ring.options.deadlineMs;
  leaders.run({ arc, body, writes, level }, deadlineMs, (outcome) => {
    if (writes) noteWrite(session, arc, outcome);
    ended(outcome);
  });
}

/** As `bring`, of several at once. `ended` gets their outcomes in the same order. */
export function bringAll(
  session: Session,
  host: RingHost,
  errands: readonly Errand[],
  asked: Asked,
  ended: (outcomes: readonly RequestOutcome[]) => void,
): void {
  const outcomes: RequestOutcome[] = [];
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

/** Notes a write for WAIT, unless it was refused. */
function noteWrite({ recentWrites }: Session, arc: number, outcome: RequestOutcome): void {
  if (outcome.outcome === 'rejected' || (outcome.outcome === 'answered' && isError(outcome.reply))) return;
  recentWrites.addForwarded(arc, outcome.outcome === 'unknown' ? 0 : outcome.disks);
}
