/**
 * Runs a read-only command, such as LCS, on keys in several slots. Each value is read from its own leader, and the
 * command then runs on this node. The command must read its values with `copyValue`.
 */
import { assert } from '@torc/base/assert';
import { positionOf } from '@torc/base/position';
import { argsFrom, copyArgs } from '../args.ts';
import type { Call } from '../call.ts';
import type { Command } from '../command.ts';
import { holding, type Render } from '../render.ts';
import type { RingAccess } from '../ring-access.ts';
import { runCommand } from '../run-command.ts';
import { keyArguments } from '../table/keys.ts';
import { commandBody } from './body.ts';
import { outcomeReply } from './outcome-reply.ts';
import { bulkOf, isError } from './reply-parts.ts';
import { type ArcCommand, sendAll } from './send.ts';

export function runOnValues(
  outer: Call,
  ringHost: RingAccess,
  command: Command,
  settle: (render: Render) => void,
): void {
  const call = outer.nested(copyArgs(outer.args), outer.db);
  const keys = keyArguments(command, call.args);
  const requests = keys.map((arg): ArcCommand => {
    const key = call.copy(arg);
    const arc = ringHost.leaders.arcAt(call.db, positionOf(key, 0, key.length));
    assert(arc !== undefined, 'the bucket exists');
    return { arc, body: commandBody(argsFrom(['GET', key]), call.db, 2) };
  });
  sendAll(call, ringHost, requests, { writes: false }, (outcomes) => {
    const replies = outcomes.map(outcomeReply);
    const failed = replies.find(isError);
    if (failed !== undefined) return settle((reply) => reply.raw(failed));
    call.reads = new Map(replies.map((value, i) => [keys[i] as number, bulkOf(value)]));
    const run: Render = () => {
      call.begin();
      runCommand(call, command);
    };
    const heldBytes = replies.reduce((sum, { length }) => sum + length, 0);
    settle(holding(heldBytes, run));
  });
}
