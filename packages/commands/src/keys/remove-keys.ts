/** Deletes many keys through their leaders: what FLUSHDB finds. */
import { positionOf } from '@torc/base/position';
import type { RingHost } from '@torc/server/admin/ring-host';
import type { Session } from '../session.ts';
import { argsFrom, commandBody } from '../routing/body.ts';
import { bringAll } from '../routing/send.ts';
import { plainReply } from '../routing/outcome-reply.ts';
import { isError, lineOf } from '../routing/reply-parts.ts';

/** Each lasts as long as one request may. A delete may be done twice: what nobody knows is tried again, too. */
const MOST_TRIES = 5;

const UNLINK = Buffer.from('UNLINK');

/** Why some of the keys may still be there, if they may. */
export async function removeLed(
  session: Session,
  host: RingHost,
  db: number,
  keys: readonly Uint8Array[],
): Promise<string | undefined> {
  const groups = new Map<number, Uint8Array[]>();
  for (const key of keys) {
    const arc = host.leaders.arcAt(db, positionOf(key, 0, key.length));
    if (arc === undefined) return `ERR there is no bucket ${db}`;
    const group = groups.get(arc);
    if (group === undefined) groups.set(arc, [key]);
    else group.push(key);
  }
  let left = [...groups].map(([arc, group]) => ({
    arc,
    body: commandBody(argsFrom([UNLINK, ...group]), db, 2),
  }));
  let problem: string | undefined;
  for (let tries = 0; tries < MOST_TRIES && left.length > 0; tries += 1) {
    const errands = left;
    const replies = await new Promise<readonly Uint8Array[]>((resolve) => {
      bringAll(session, host, errands, { name: 'unlink', writes: true }, (outcomes) =>
        resolve(outcomes.map((outcome) => (outcome.outcome === 'done' ? DONE : plainReply(outcome)))),
      );
    });
    const failed = replies.find(isError);
    problem = failed === undefined ? undefined : lineOf(failed);
    left = errands.filter((_, i) => isError(replies[i] as Uint8Array));
  }
  return problem;
}

const DONE = Buffer.from('+OK\r\n');
