/** SELECT db: picks the bucket with that number. */
import type { Command } from '../../command.ts';
import { databaseAt } from '../../database-at.ts';

export const select: Command = {
  name: 'select',
  writes: false,
  arity: 2,
  flags: ['loading', 'stale', 'fast'],
  keys: [0, 0, 0],
  group: 'connection',
  categories: ['connection'],
  since: '1.0.0',
  summary: 'Picks the bucket that later commands use.',
  complexity: 'O(1)',
  syntax: 'index:integer',
  run(session): void {
    const db = databaseAt(session, 1);
    if (typeof db === 'string') return session.reply.error(db);
    session.db = db;
    session.reply.ok();
  },
};
