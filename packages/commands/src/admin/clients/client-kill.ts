/** CLIENT KILL, with an address or with filters that must all match. */
import { argText, SYNTAX_ERROR } from '../../args.ts';
import type { AdminCall, AdminSubcommand } from '../admin-server.ts';
import { type ClientInfo, parseClientType, clientTypeOf } from './client-info.ts';

type Filter = (client: ClientInfo) => boolean;

export const clientKill: AdminSubcommand = {
  arity: -3,
  flags: ['admin', 'noscript', 'loading', 'stale'],
  summary: 'Closes connections.',
  complexity: 'O(N)',
  syntax:
    '<ip:port | <[ID client-id:integer] | [TYPE <NORMAL | MASTER | SLAVE | REPLICA | PUBSUB>] | [USER username] | [ADDR ip:port] | [LADDR ip:port] | [SKIPME yes/no]> ...>',
  run(call): void {
    const { args, server, reply } = call;
    if (args.count === 3) {
      const one = server.clients().find(({ address }) => address === call.text(2));
      if (one === undefined) return reply.error('ERR No such client');
      kill(call, one);
      return reply.ok();
    }
    const filters = parse(call);
    if (typeof filters === 'string') return reply.error(filters);
    const chosen = server.clients().filter((client) => filters.every((fits) => fits(client)));
    for (const client of chosen) kill(call, client);
    reply.integer(chosen.length);
  },
};

/** Closes a client's connection. If the client is the one that sent CLIENT KILL, it receives the reply first. */
function kill(call: AdminCall, client: ClientInfo): void {
  if (client.session === call.session) call.session.closing = true;
  else call.server.kill(client.session.id);
}

/** Returns the filters, or an error reply. */
function parse(call: AdminCall): Filter[] | string {
  const { args } = call;
  const filters: Filter[] = [];
  let skipsMe = true;
  for (let at = 2; at < args.count; at += 2) {
    if (at + 1 >= args.count) return SYNTAX_ERROR;
    if (call.isWord(at, 'skipme')) {
      skipsMe = call.isWord(at + 1, 'yes');
      if (!skipsMe && !call.isWord(at + 1, 'no')) return SYNTAX_ERROR;
      continue;
    }
    const filter = parseFilter(call, at);
    if (typeof filter === 'string') return filter;
    filters.push(filter);
  }
  if (skipsMe) filters.push((client) => client.session !== call.session);
  return filters;
}

function parseFilter(call: AdminCall, at: number): Filter | string {
  const text = call.text(at + 1);
  if (call.isWord(at, 'id')) {
    const id = call.int64(at + 1);
    if (id === undefined || id <= 0) return 'ERR client-id should be greater than 0';
    return (client) => client.session.id === id;
  }
  if (call.isWord(at, 'type')) {
    const type = parseClientType(call, at + 1);
    if (type === undefined) return `ERR Unknown client type '${text}'`;
    return ({ session }) => clientTypeOf(session) === type;
  }
  if (call.isWord(at, 'addr')) return ({ address }) => address === text;
  if (call.isWord(at, 'laddr')) return ({ localAddress }) => localAddress === text;
  if (!call.isWord(at, 'user')) return SYNTAX_ERROR;
  const { users } = call.server.access;
  const account = users.find(argText(call.args, at + 1));
  if (account === undefined) return `ERR No such user '${text}'`;
  return (client) => (client.session.account ?? users.default) === account;
}
