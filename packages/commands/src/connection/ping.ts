/** PING, ECHO, SELECT and QUIT: the basic commands of a connection. */
import { parseNumberArgs } from '../args.ts';
import { wrongArity } from '../errors.ts';
import type { CommandTableRow } from '../table/row.ts';

const ping: CommandTableRow = {
  name: 'ping',
  flags: ['fast'],
  tips: ['request_policy:all_shards', 'response_policy:all_succeeded'],
  since: '1.0.0',
  summary: 'Returns PONG, or the message.',
  syntax: '[message]',
  runsWhileSubscribed: true,
  run(call): void {
    const { args, reply, session } = call;
    if (args.count > 2) reply.error(wrongArity(ping));
    else if (session.isInSubscriberMode) reply.value(['pong', args.count === 2 ? call.copy(1) : '']);
    else if (args.count === 1) reply.status('PONG');
    else reply.bulk(args.bytes, args.starts[1] as number, args.ends[1] as number);
  },
};

const echo: CommandTableRow = {
  name: 'echo',
  flags: ['loading', 'stale', 'fast'],
  since: '1.0.0',
  summary: 'Returns the message.',
  syntax: 'message',
  run(call): void {
    const { args, reply } = call;
    reply.bulk(args.bytes, args.starts[1] as number, args.ends[1] as number);
  },
};

const select: CommandTableRow = {
  name: 'select',
  needsConnection: true,
  flags: ['loading', 'stale', 'fast'],
  since: '1.0.0',
  summary: 'Selects the database for this connection.',
  syntax: 'index:integer',
  selects: (call) => [call.database(1)].find((db) => typeof db === 'number'),
  databases: (args) => parseNumberArgs(args, 1),
  run(call): void {
    const db = call.database(1);
    if (typeof db === 'string') return call.reply.error(db);
    call.session.db = db;
    call.reply.ok();
  },
};

const quit: CommandTableRow = {
  name: 'quit',
  needsConnection: true,
  arity: -1,
  flags: ['noscript', 'loading', 'stale', 'fast', 'no_auth', 'allow_busy'],
  since: '1.0.0',
  summary: 'Closes the connection after all pending replies.',
  skipsQueue: true,
  runsWhileSubscribed: true,
  run(call): void {
    call.reply.ok();
    call.session.closing = true;
  },
};

export const PING_COMMANDS: readonly CommandTableRow[] = [ping, echo, select, quit];
