/**
 * A command that compares keys in several slots, and changes none of them: each value is read at its own leader, by itself, and then the command runs here on
 * what came.
 */
import { assert } from '@torc/base/assert';
import { positionOf } from '@torc/base/position';
import { copyArgs } from '../args.ts';
import { keyArguments } from '../table/keys.ts';
import type { Command } from '../command.ts';
import { holding, type Render } from '@torc/server/resp/ring/parked-replies';
import type { RingHost } from '@torc/server/admin/ring-host';
import { Session } from '../session.ts';
import { argsFrom, commandBody } from './body.ts';
import { bringAll, type Errand } from './send.ts';
import { plainReply } from './outcome-reply.ts';
import { bulkOf, isError } from './reply-parts.ts';

const GET = Buffer.from('GET');

/** The commands that run so. They take their values with `copyValue`. */
export const COMPARING: ReadonlySet<string> = new Set(['lcs']);

export function lookThere(session: Session, host: RingHost, command: Command, settle: (render: Render) => void): void {
  const { db } = session;
  const args = copyArgs(session.args);
  const keys = keyArguments(command, args.count);
  const errands = keys.map((arg): Errand => {
    const key = session.copy(arg);
    const arc = host.leaders.arcAt(db, positionOf(key, 0, key.length));
    assert(arc !== undefined, 'the bucket is there');
    return { arc, body: commandBody(argsFrom([GET, key]), db, 2) };
  });
  bringAll(session, host, errands, { name: 'get', writes: false }, (outcomes) => {
    const replies = outcomes.map(plainReply);
    const failed = replies.find(isError);
    if (failed !== undefined) return settle((reply) => reply.raw(failed));
    const run: Render = (reply) => {
      const looking = new Session(session.id, session.node, args, reply, session.info, host);
      looking.reads = new Map(replies.map((value, i) => [keys[i] as number, bulkOf(value)]));
      command.run(looking);
    };
    const heldBytes = replies.reduce((sum, { length }) => sum + length, 0);
    settle(holding(heldBytes, run));
  });
}
