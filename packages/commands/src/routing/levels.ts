/** The level of a command: that of its connection, unless it is one of Torc's own and names another. */
import type { Level } from '@torc/node/admin/ring-api';
import type { Command } from '../command.ts';
import { levelOf } from './level-of.ts';
import type { Session } from '../session.ts';
import { isMasterAt } from './slot-map.ts';

/** Commands whose options, in pairs, begin at this argument. */
const NAMING: ReadonlyMap<string, number> = new Map([
  ['torc.get', 2],
  ['torc.siblings', 2],
  ['torc.resolve', 3],
  ['torc.put', 3],
]);

export function commandLevel(session: Session, { name, writes }: Pick<Command, 'name' | 'writes'>): Level {
  const { count } = session.args;
  for (let arg = NAMING.get(name) ?? count; arg + 1 < count; arg += 2) {
    if (!session.isWord(arg, 'level')) continue;
    const level = levelOf(session, arg + 1);
    // The command itself says what is wrong with it.
    if (typeof level !== 'object') return level;
  }
  return writes ? session.writeLevel : session.readLevel;
}

/**
 * The level of a read of one key. Some clients send READONLY on every connection and expect current values from a
 * master, so it weakens a read only where the slot map names this node as a replica.
 */
export function readLevelAt(session: Session, position: number): Level {
  const { db, host, readLevel } = session;
  if (!session.readsCopies || session.isReadLevelExplicit || host === undefined) return readLevel;
  return isMasterAt(host, db, position) ? readLevel : 'one';
}
