/** SAVE, BGSAVE and LASTSAVE: a checkpoint in the data directory. */
import { SYNTAX_ERROR } from '@torc/commands/command';
import type { Row } from '@torc/commands/table/row';

const RUNNING = 'ERR Background save already in progress';

const save: Row = {
  name: 'save',
  flags: ['admin', 'noscript', 'no_async_loading', 'no_multi'],
  since: '1.0.0',
  summary: 'Writes a checkpoint of all acknowledged writes, and replies when it is durable.',
  complexity: 'O(N)',
  comesAfterAll: true,
  begin: ({ info }) => (info.saves.isRunning ? Promise.resolve(RUNNING) : info.saves.save()),
  run(session): void {
    if (session.brought === RUNNING) session.reply.error(RUNNING);
    else session.reply.ok();
  },
};

const bgsave: Row = {
  name: 'bgsave',
  flags: ['admin', 'noscript', 'no_async_loading'],
  since: '1.0.0',
  summary: 'Writes a checkpoint of all acknowledged writes in the background.',
  syntax: '[SCHEDULE]',
  comesAfterAll: true,
  run(session): void {
    const { args, info, reply } = session;
    if (args.count > 2 || (args.count === 2 && !session.isWord(1, 'schedule'))) return reply.error(SYNTAX_ERROR);
    if (info.saves.isRunning) return reply.error(RUNNING);
    // How it went is told by INFO: rdb_last_bgsave_status.
    info.saves.save().catch(() => undefined);
    reply.status('Background saving started');
  },
};

const lastsave: Row = {
  name: 'lastsave',
  flags: ['loading', 'stale', 'fast'],
  categories: ['admin', 'dangerous'],
  tips: ['nondeterministic_output'],
  since: '1.0.0',
  summary: 'Returns the Unix time of the last checkpoint, or of the start of the process.',
  run(session): void {
    session.reply.integer(Math.floor(session.info.saves.lastMs / 1000));
  },
};

export const SAVE_ROWS: readonly Row[] = [save, bgsave, lastsave];
