/** SAVE, BGSAVE and LASTSAVE: a checkpoint in the data directory. */
import { SYNTAX_ERROR } from '../../args.ts';
import type { AdminCommandRow } from '../admin-server.ts';

const save: AdminCommandRow = {
  name: 'save',
  timesAsyncWork: true,
  flags: ['admin', 'noscript', 'no_async_loading', 'no_multi'],
  since: '1.0.0',
  summary: 'Writes a checkpoint of all acknowledged writes, and replies when it is durable.',
  complexity: 'O(N)',
  comesAfterAll: true,
  begin({ server: { saves } }) {
    const refusal = saves.admit();
    return refusal === undefined ? saves.save() : Promise.resolve(refusal);
  },
  run(call): void {
    if (typeof call.result === 'string') call.reply.error(call.result);
    else call.reply.ok();
  },
};

const bgsave: AdminCommandRow = {
  name: 'bgsave',
  flags: ['admin', 'noscript', 'no_async_loading'],
  since: '1.0.0',
  summary: 'Writes a checkpoint of all acknowledged writes in the background.',
  syntax: '[SCHEDULE]',
  comesAfterAll: true,
  run(call): void {
    const { args, server, reply } = call;
    if (args.count > 2 || (args.count === 2 && !call.isWord(1, 'schedule'))) return reply.error(SYNTAX_ERROR);
    const refusal = server.saves.admit();
    if (refusal !== undefined) return reply.error(refusal);
    server.saves.saveInBackground();
    reply.status('Background saving started');
  },
};

const lastsave: AdminCommandRow = {
  name: 'lastsave',
  flags: ['loading', 'stale', 'fast'],
  categories: ['admin', 'dangerous'],
  tips: ['nondeterministic_output'],
  since: '1.0.0',
  summary: 'Returns the Unix time of the last checkpoint, or of the start of the process.',
  run(call): void {
    call.reply.integer(Math.floor(call.server.saves.lastMs / 1000));
  },
};

export const SAVE_COMMANDS: readonly AdminCommandRow[] = [save, bgsave, lastsave];
