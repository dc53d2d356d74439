/** CLIENT KILL address, or filters of which all have to fit. */
import { type ClientFacts, clientType } from './clients.ts';
import { byteString } from '@torc/commands/args';
import { SYNTAX_ERROR } from '@torc/commands/command';
import type { Session } from '@torc/commands/session';
import type { Subcommand } from '@torc/commands/table/row';

type Filter = (client: ClientFacts) => boolean;

export const clientKill: Subcommand = {
  arity: -3,
  flags: ['admin', 'noscript', 'loading', 'stale'],
  summary: 'Closes connections.',
  complexity: 'O(N)',
  syntax:
    '<ip:port | <[ID client-id:integer] | [TYPE <NORMAL | MASTER | SLAVE | REPLICA | PUBSUB>] | [USER username] | [ADDR ip:port] | [LADDR ip:port] | [SKIPME yes/no]> ...>',
  run(session): void {
    const { args, info, reply } = session;
    if (args.count === 3) {
      const one = info.clients().find(({ address }) => address === session.text(2));
      if (one === undefined) return reply.error('ERR No such client');
      kill(session, one);
      return reply.ok();
    }
    const filters = parse(session);
    if (typeof filters === 'string') return reply.error(filters);
    const chosen = info.clients().filter((client) => filters.every((fits) => fits(client)));
    for (const client of chosen) kill(session, client);
    reply.integer(chosen.length);
  },
};

/** Its own connection ends when it has been answered. */
function kill(session: Session, client: ClientFacts): void {
  if (client.session === session) session.closing = true;
  else session.info.kill(client.session.id);
}

/** The filters, or what is wrong with them. */
function parse(session: Session): Filter[] | string {
  const { args } = session;
  const filters: Filter[] = [];
  let skipsMe = true;
  for (let at = 2; at < args.count; at += 2) {
    if (at + 1 >= args.count) return SYNTAX_ERROR;
    if (session.isWord(at, 'skipme')) {
      skipsMe = session.isWord(at + 1, 'yes');
      if (!skipsMe && !session.isWord(at + 1, 'no')) return SYNTAX_ERROR;
      continue;
    }
    const filter = parseFilter(session, at);
    if (typeof filter === 'string') return filter;
    filters.push(filter);
  }
  if (skipsMe) filters.push((client) => client.session !== session);
  return filters;
}

function parseFilter(session: Session, at: number): Filter | string {
  const text = session.text(at + 1);
  if (session.isWord(at, 'id')) {
    const id = session.int64(at + 1);
    if (id === undefined || id <= 0) return 'ERR client-id should be greater than 0';
    return (client) => client.session.id === id;
  }
  if (session.isWord(at, 'type')) {
    const type = clientType(session, at + 1);
    if (type === undefined) return `ERR Unknown client type '${text}'`;
    return () => type === 'normal';
  }
  if (session.isWord(at, 'addr')) return ({ address }) => address === text;
  if (session.isWord(at, 'laddr')) return ({ localAddress }) => localAddress === text;
  if (!session.isWord(at, 'user')) return SYNTAX_ERROR;
  const { users } = session.info.access;
  const account = users.find(byteString(session.args, at + 1));
  if (account === undefined) return `ERR No such user '${text}'`;
  return (client) => (client.session.account ?? users.default) === account;
}
