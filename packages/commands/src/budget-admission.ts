/**
 * Decides whether a write is rejected with Redis's OOM error, because it would add data to a database that is above its
 * budget and has nothing to evict.
 */
import type { Evictor } from '@torc/node/eviction/evictor';
import type { CommandArgs } from './args.ts';
import type { Call } from './call.ts';
import type { Command } from './command.ts';

/**
 * Throws a `Refusal` if the command that is about to run must be rejected. It is not checked in these cases:
 * - It is queued in a transaction. EXEC has checked all commands, and a later rejection would apply only some of them.
 * - Its script has already written. As in Redis, such a script may continue. The first write of a script is checked
 *   even in a transaction, because EXEC cannot know it in advance. A rejection then discards the whole transaction.
 * - It is a write without the leader (a hint), because only leaders know the exact sizes.
 */
export function admitWithinBudget({ args, db, keyspace, node, session, transaction }: Call, command: Command): void {
  const isAdmitted = session.isScript ? session.allowsOom : transaction !== undefined;
  if (!isAdmitted && !keyspace.mayBeStale) requireBudget(node.evictor, command, args, db);
}

/** Throws a `Refusal` if the command would add data to a full database: its own, or the destination of COPY or MOVE. */
export function requireBudget(evictor: Evictor, command: Command, args: CommandArgs, db: number): void {
  const databases = command.databases?.(args, db);
  // A command that may write to any database, whichever is selected, must check their budgets itself.
  if (databases === 'all') return;
  if (command.needsRoom) evictor.requireRoom(db);
  if (databases === undefined || command.keySpecs.length === 0) return;
  for (const other of databases) if (!evictor.shareBudget(db, other)) evictor.requireRoom(other);
}
