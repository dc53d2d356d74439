/** TORC.LEVEL, READONLY, READWRITE and ASKING: the consistency levels and the routing of a connection. */
import { levelText } from '@torc/base/consistency-level';
import { parseLevelsChange, readLevelIn, writeLevelIn } from '../routing/levels.ts';
import type { CommandTableRow } from '../table/row.ts';

const torcLevel: CommandTableRow = {
  name: 'torc.level',
  needsConnection: true,
  flags: ['fast'],
  group: 'connection',
  since: '0.1.0',
  comesAfterAll: true,
  summary:
    'Sets the read and write consistency levels of this connection, or removes one with DEFAULT, and returns those in effect.',
  syntax: '[READ level] [WRITE level]',
  run(call): void {
    const { db, reply, session } = call;
    const change = parseLevelsChange(call, 1);
    if (typeof change === 'string') return reply.error(change);
    const { read = session.readLevel, write = session.writeLevel } = change;
    session.readLevel = read === 'default' ? undefined : read;
    session.writeLevel = write === 'default' ? undefined : write;
    reply.value({ read: levelText(readLevelIn(call, db)), write: levelText(writeLevelIn(call, db)) });
  },
};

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
