/**
 * A command that compares keys in several slots, and changes none of them: each value is read at its own leader, by itself, and then the command runs here on
 * what came.
 */
import { assert } from '@torc/base/assert';
import { positionOf } from '@torc/base/position';
import type { LeaderApi } from '@torc/node/leader/led-command';
import { copyArgs } from '../command-args.ts';
import { keyArguments } from '../table/command-keys.ts';
import type { Command } from '../command.ts';
import type { Render } from '../ring/parked-replies.ts';
import { runOn, type KeyReads } from '../ring/read-there.ts';
import type { RingHost } from '../ring/ring-host.ts';
import type { Session } from '../session.ts';
import { argsFrom, commandBody } from './body.ts';
import { bringAll, type Errand } from './bring.ts';
import { plainReply } from './led-reply.ts';
import { bulkOf, isError } from './reply-parts.ts';

const GET = Buffer.from('GET');

/** Of values that only their bytes are asked of. */
const NO_DOT = { actor: 0, stamp: 0 };

/** Commands that are carried out so. */
export const COMPARING: ReadonlySet<string> = new Set(['lcs']);

export function lookThere(
  session: Session,
  host: RingHost,
  leaders: LeaderApi,
  command: Command,
  settle: (render: Render) => void,
): void {
  const { db } = session;
  const args = copyArgs(session.args);
  const keys = keyArguments(command, args.count);
  const errands = keys.map((arg): Errand => {
    const key = session.copy(arg);
    const partition = leaders.partitionAt(db, positionOf(key, 0, key.length));
    assert(partition !== undefined, 'the bucket is there');
    return { partition, body: commandBody(argsFrom([GET, key]), db, 2) };
  });
  bringAll(session, host, errands, { name: 'get', writes: false }, (outcomes) => {
    const replies = outcomes.map(plainReply);
    const failed = replies.find(isError);
    if (failed !== undefined) return settle((reply) => reply.raw(failed));
    const reads: KeyReads = new Map(
      replies.map((reply, i) => {
        const value = bulkOf(reply);
        return [keys[i] as number, value === undefined ? undefined : { value, dot: NO_DOT }];
      }),
    );
    settle(runOn(command, session, { args, db, reads }));
  });
}
