/** SCRIPT and FUNCTION: only FLUSH, which clients send to clean up. There is nothing to flush. */
import { badSubcommand } from '../../refusals.ts';
import type { Row, Container } from '../../table/row.ts';

const scriptFlush: Row = {
  name: 'script|flush',
  arity: -2,
  flags: ['noscript'],
  tips: ['request_policy:all_nodes', 'response_policy:all_succeeded'],
  since: '2.6.0',
  summary: 'Forgets all scripts: there are none.',
  complexity: 'O(N)',
  syntax: '[ASYNC | SYNC]',
  run(session): void {
    const { args, reply } = session;
    if (args.count > 3 || (args.count === 3 && !session.isWord(2, 'async') && !session.isWord(2, 'sync'))) {
      return reply.error('ERR SCRIPT FLUSH only support SYNC|ASYNC option');
    }
    reply.ok();
  },
};

const script: Container = {
  name: 'script',
  arity: -2,
  group: 'scripting',
  since: '2.6.0',
  summary: 'Has one thing to do, for clients that ask: to forget scripts, of which there are none.',
  helpSince: '5.0.0',
  subcommands: [scriptFlush],
};

const functionFlush: Row = {
  name: 'function|flush',
  writes: true,
  arity: -2,
  flags: ['noscript'],
  tips: ['request_policy:all_shards', 'response_policy:all_succeeded'],
  since: '7.0.0',
  summary: 'Forgets all functions: there are none.',
  complexity: 'O(N)',
  syntax: '[ASYNC | SYNC]',
  run(session): void {
    const { args, reply } = session;
    if (args.count > 3) {
      return reply.error(badSubcommand(session, 'FUNCTION'));
    }
    if (args.count === 3 && !session.isWord(2, 'async') && !session.isWord(2, 'sync')) {
      return reply.error('ERR FUNCTION FLUSH only supports SYNC|ASYNC option');
    }
    reply.ok();
  },
};

const functionCommand: Container = {
  name: 'function',
  arity: -2,
  group: 'scripting',
  since: '7.0.0',
  summary: 'Has one thing to do, for clients that ask: to forget functions, of which there are none.',
  helpSince: '7.0.0',
  subcommands: [functionFlush],
};

export const SCRIPT_ROWS: readonly Container[] = [script, functionCommand];
