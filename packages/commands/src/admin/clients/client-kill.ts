/** CLIENT KILL, with an address or with filters that must all match. */
import { argText, SYNTAX_ERROR } from '../../args.ts';
import type { AdminCall, AdminSubcommand } from '../admin-server.ts';
import { type ClientScope, parseClientType } from './client-info.ts';
import type { ClientFilter } from './client-query.ts';
import { type ClientRequest, parseClientScope, scopedClientHandlers } from './client-scope.ts';

export const clientKill: AdminSubcommand = {
  arity: -3,
  flags: ['admin', 'noscript', 'loading', 'stale'],
  summary: 'Closes connections, on all members of a ring. SCOPE overrides `--client-scope`.',
  complexity: 'O(N)',
  syntax:
    '<ip:port | <[ID client-id:integer] | [TYPE <NORMAL | MASTER | SLAVE | REPLICA | PUBSUB>] | [USER username] | [ADDR ip:port] | [LADDR ip:port] | [SKIPME yes/no] | [SCOPE <NODE | RING | REACHABLE>]> ...>',
  ...scopedClientHandlers((call) => (call.args.count === 3 ? parseAddress(call) : parseFilters(call))),
};

function parseAddress(call: AdminCall): ClientRequest {
  return {
    action: 'kill',
    filters: [{ by: 'addr', value: call.text(2) }],
    reply: (into, { count }) => (count === 0 ? into.error('ERR No such client') : into.ok()),
  };
}

function parseFilters(call: AdminCall): ClientRequest | string {
  const { args } = call;
  const filters: ClientFilter[] = [];
  let skipsCaller = true;
  let scope: ClientScope | undefined;
  for (let at = 2; at < args.count; at += 2) {
    if (at + 1 >= args.count) return SYNTAX_ERROR;
    if (call.isWord(at, 'skipme')) {
      skipsCaller = call.isWord(at + 1, 'yes');
      if (!skipsCaller && !call.isWord(at + 1, 'no')) return SYNTAX_ERROR;
    } else if (call.isWord(at, 'scope')) {
      scope = parseClientScope(call, at + 1);
      // Without a filter, a slip would close every connection.
      if (scope === undefined || args.count === 4) return SYNTAX_ERROR;
    } else {
      const filter = parseFilter(call, at);
      if (typeof filter === 'string') return filter;
      filters.push(filter);
    }
  }
  return { action: 'kill', filters, skipsCaller, scope, reply: (into, { count }) => into.integer(count) };
}

function parseFilter(call: AdminCall, at: number): ClientFilter | string {
  const text = call.text(at + 1);
  if (call.isWord(at, 'id')) {
    const id = call.int64(at + 1);
    return id === undefined || id <= 0 ? 'ERR client-id should be greater than 0' : { by: 'id', ids: [Number(id)] };
  }
  if (call.isWord(at, 'type')) {
    const value = parseClientType(call, at + 1);
    return value === undefined ? `ERR Unknown client type '${text}'` : { by: 'type', value };
  }
  if (call.isWord(at, 'addr')) return { by: 'addr', value: text };
  if (call.isWord(at, 'laddr')) return { by: 'laddr', value: text };
  if (!call.isWord(at, 'user')) return SYNTAX_ERROR;
  const value = argText(call.args, at + 1);
  return call.server.access.users.find(value) === undefined ? `ERR No such user '${text}'` : { by: 'user', value };
}
