/** TORC.LEVEL, READONLY, READWRITE and ASKING: the consistency levels and the routing of a connection. */
import { type Level, levelText } from '@torc/node/ring-api';
import { SYNTAX_ERROR } from '../args.ts';
import type { Call } from '../call.ts';
import { COMMAND_REQUIRES_RING_ERROR } from '../errors.ts';
import { parseConsistencyLevelArg } from '../routing/levels.ts';
import type { CommandTableRow } from '../table/row.ts';

const torcLevel: CommandTableRow = {
  name: 'torc.level',
  needsConnection: true,
  flags: ['fast'],
  group: 'connection',
  since: '0.1.0',
  comesAfterAll: true,
  summary: 'Sets the read and write consistency levels of this connection, and returns both.',
  syntax: '[READ level] [WRITE level]',
  run(call): void {
    // On a standalone node, TORC.LEVEL without arguments must fail, because the Torc 0.0 client relies on this error to
    // detect a standalone node. Without the error, that client would connect to the address in CLUSTER SLOTS instead of
    // its configured address. If the client connects through a tunnel, the CLUSTER SLOTS address may reach a different
    // server.
    if (call.ringHost === undefined && call.args.count === 1) return call.reply.error(COMMAND_REQUIRES_RING_ERROR);
    const { reply } = call;
    const problem = setLevels(call);
    if (problem !== undefined) return reply.error(problem);
    reply.value({ read: levelText(call.session.readLevel), write: levelText(call.session.writeLevel) });
  },
};

/** Sets the requested levels, or changes nothing and returns an error reply. */
function setLevels(call: Call): string | undefined {
  const wanted: { read?: Level; write?: Level } = {};
  for (let arg = 1; arg < call.args.count; arg += 2) {
    const use = call.isWord(arg, 'read') ? 'read' : call.isWord(arg, 'write') ? 'write' : undefined;
    if (use === undefined || arg + 1 === call.args.count) return SYNTAX_ERROR;
    const level = parseConsistencyLevelArg(call, arg + 1);
    if (typeof level === 'object') return level.problem;
    wanted[use] = level;
  }
  call.session.readLevel = wanted.read ?? call.session.readLevel;
  call.session.isReadLevelExplicit ||= wanted.read !== undefined;
  call.session.writeLevel = wanted.write ?? call.session.writeLevel;
  return undefined;
}

/**
 * READONLY lets a node serve the connection's reads from its own replica, even if it is only a follower for the key.
 */
const readonly: CommandTableRow = {
  name: 'readonly',
  needsConnection: true,
  flags: ['loading', 'stale', 'fast'],
  group: 'cluster',
  categories: ['connection'],
  since: '3.0.0',
  summary: 'Lets followers serve reads on a ring; their replies may be stale.',
  run(call): void {
    call.session.readsFromReplica = true;
    call.reply.ok();
  },
};

const readwrite: CommandTableRow = {
  ...readonly,
  name: 'readwrite',
  summary: 'Cancels READONLY.',
  run(call): void {
    call.session.readsFromReplica = false;
    call.reply.ok();
  },
};

/** Clients send ASKING after an ASK redirection. */
const asking: CommandTableRow = {
  name: 'asking',
  flags: ['fast'],
  group: 'cluster',
  categories: ['connection'],
  since: '3.0.0',
  summary: 'Has no effect, because Torc never sends the ASK redirections of Redis Cluster.',
  run: ({ reply }) => reply.ok(),
};

export const CONSISTENCY_LEVEL_COMMANDS: readonly CommandTableRow[] = [torcLevel, readonly, readwrite, asking];
