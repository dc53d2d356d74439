/** CLIENT: describes and steers connections. */
import { SYNTAX_ERROR, NOT_AN_INTEGER } from '../../command.ts';
import { clientLine, clientType } from '../../clients/clients.ts';
import { type Int64, clampToSafe } from '../../values/int64.ts';
import { isClientName, MOST_NAME_BYTES, BAD_NAME } from '../../clients/client-name.ts';
import { badSubcommand } from '../../refusals.ts';
import type { Row, Container } from '../../table/row.ts';
import { clientKill } from './client-kill.ts';

const clientGetname: Row = {
  name: 'client|getname',
  arity: 2,
  flags: ['noscript', 'loading', 'stale'],
  since: '2.6.9',
  summary: 'Answers the name of the connection.',
  run(session): void {
    const { name, reply } = session;
    if (name === '') reply.null();
    else reply.text(name);
  },
};

const clientId: Row = {
  name: 'client|id',
  arity: 2,
  flags: ['noscript', 'loading', 'stale'],
  since: '5.0.0',
  summary: 'Answers the number of the connection: never given twice by one process.',
  run(session): void {
    session.reply.integer(session.id);
  },
};

/** CLIENT INFO: the line of CLIENT LIST for this connection. */
const clientInfo: Row = {
  name: 'client|info',
  arity: 2,
  flags: ['noscript', 'loading', 'stale'],
  tips: ['nondeterministic_output'],
  since: '6.2.0',
  summary: 'Describes the connection.',
  run(session): void {
    const facts = session.info.clients().find((client) => client.session === session);
    session.reply.verbatim(facts === undefined ? '' : `${clientLine(facts)}\n`);
  },
};

const clientList: Row = {
  name: 'client|list',
  arity: -2,
  flags: ['admin', 'noscript', 'loading', 'stale'],
  tips: ['nondeterministic_output'],
  since: '2.4.0',
  summary: 'Describes the connections, a line each.',
  complexity: 'O(N)',
  syntax: '[TYPE <NORMAL | MASTER | REPLICA | PUBSUB>] [ID client-id:integer ...]',
  run(session): void {
    const { args, info, reply } = session;
    let chosen = info.clients();
    if (args.count === 4 && session.isWord(2, 'type')) {
      const type = clientType(session, 3);
      if (type === undefined) return reply.error(`ERR Unknown client type '${session.text(3)}'`);
      if (type !== 'normal') chosen = [];
    } else if (args.count > 3 && session.isWord(2, 'id')) {
      const ids = new Set<Int64>();
      for (let at = 3; at < args.count; at += 1) {
        const id = session.int64(at);
        if (id === undefined) return reply.error('ERR Invalid client ID');
        ids.add(id);
      }
      chosen = chosen.filter((client) => ids.has(client.session.id));
    } else if (args.count !== 2) return reply.error(SYNTAX_ERROR);
    reply.verbatim(chosen.map((facts) => `${clientLine(facts)}\n`).join(''));
  },
};

const clientNoEvict: Row = {
  name: 'client|no-evict',
  arity: 3,
  flags: ['admin', 'noscript', 'loading', 'stale'],
  since: '7.0.0',
  summary: 'Says whether the connection is the last to be cut when memory for clients is short.',
  syntax: '<ON | OFF>',
  run(session): void {
    const on = session.isWord(2, 'on');
    if (!on && !session.isWord(2, 'off')) return session.reply.error(SYNTAX_ERROR);
    session.noEvict = on;
    session.reply.ok();
  },
};

const clientNoTouch: Row = {
  ...clientNoEvict,
  name: 'client|no-touch',
  since: '7.2.0',
  summary: 'Says whether reads count as use of a key; noted and shown.',
  run(session): void {
    const on = session.isWord(2, 'on');
    if (!on && !session.isWord(2, 'off')) return session.reply.error(SYNTAX_ERROR);
    session.noTouch = on;
    session.reply.ok();
  },
};

const clientPause: Row = {
  name: 'client|pause',
  arity: -3,
  flags: ['admin', 'noscript', 'loading', 'stale'],
  since: '2.9.50',
  summary: 'Lets commands of all clients wait.',
  syntax: 'timeout:integer [WRITE | ALL]',
  run(session): void {
    const { args, info, reply } = session;
    let writesOnly = false;
    if (args.count > 3) {
      writesOnly = session.isWord(3, 'write');
      if (!writesOnly && !session.isWord(3, 'all')) {
        return reply.error('ERR CLIENT PAUSE mode must be WRITE or ALL');
      }
    }
    const forMs = session.int64(2);
    if (forMs === undefined) return reply.error('ERR timeout is not an integer or out of range');
    if (forMs < 0) return reply.error('ERR timeout is negative');
    info.pauses.pause(clampToSafe(forMs), writesOnly);
    reply.ok();
  },
};

const clientReply: Row = {
  name: 'client|reply',
  arity: 3,
  flags: ['noscript', 'loading', 'stale'],
  since: '3.2.0',
  summary: 'Says whether commands are answered: all, none, or not the next.',
  syntax: '<ON | OFF | SKIP>',
  run(session): void {
    if (session.isWord(2, 'on')) {
      session.replies = 'on';
      session.reply.ok();
    } else if (session.isWord(2, 'off')) {
      session.replies = 'off';
    } else if (session.isWord(2, 'skip')) {
      if (session.replies !== 'off') session.replies = 'skip';
    } else session.reply.error(SYNTAX_ERROR);
  },
};

const clientSetinfo: Row = {
  name: 'client|setinfo',
  arity: 4,
  flags: ['noscript', 'loading', 'stale'],
  since: '7.2.0',
  summary: 'Notes the name or the version of the client library.',
  syntax: '<LIB-NAME libname | LIB-VER libver>',
  run(session): void {
    const { reply } = session;
    const value = session.text(3, MOST_NAME_BYTES + 1);
    const isName = session.isWord(2, 'lib-name');
    if (!isName && !session.isWord(2, 'lib-ver')) return reply.error(`ERR Unrecognized option '${session.text(2)}'`);
    if (!isClientName(value)) {
      return reply.error(`ERR ${session.text(2)} cannot contain spaces, newlines or special characters.`);
    }
    if (isName) session.libraryName = value;
    else session.libraryVersion = value;
    reply.ok();
  },
};

const clientSetname: Row = {
  name: 'client|setname',
  arity: 3,
  flags: ['noscript', 'loading', 'stale'],
  since: '2.6.9',
  summary: 'Names the connection; an empty name takes it back.',
  syntax: 'connection-name',
  run(session): void {
    const name = session.text(2, MOST_NAME_BYTES + 1);
    if (!isClientName(name)) return session.reply.error(BAD_NAME);
    session.name = name;
    session.reply.ok();
  },
};

const clientUnblock: Row = {
  name: 'client|unblock',
  arity: -3,
  flags: ['admin', 'noscript', 'loading', 'stale'],
  since: '5.0.0',
  summary: 'Wakes a connection that waits in a blocking command: there are none.',
  complexity: 'O(log N)',
  syntax: 'client-id:integer [TIMEOUT | ERROR]',
  run(session): void {
    const { args, reply } = session;
    if (args.count > 4) return reply.error(badSubcommand(session, 'CLIENT'));
    if (args.count === 4 && !session.isWord(3, 'timeout') && !session.isWord(3, 'error')) {
      return reply.error('ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR');
    }
    if (session.int64(2) === undefined) return reply.error(NOT_AN_INTEGER);
    reply.integer(0);
  },
};

const clientUnpause: Row = {
  name: 'client|unpause',
  arity: 2,
  flags: ['admin', 'noscript', 'loading', 'stale'],
  since: '6.2.0',
  summary: 'Ends what CLIENT PAUSE began.',
  complexity: 'O(N)',
  run(session): void {
    session.info.pauses.unpause();
    session.reply.ok();
  },
};

export const client: Container = {
  name: 'client',
  arity: -2,
  since: '2.4.0',
  summary: 'Asks and says things of connections.',
  helpSince: '5.0.0',
  subcommands: [
    clientGetname,

    clientId,
    clientInfo,
    clientKill,
    clientList,
    clientNoEvict,
    clientNoTouch,
    clientPause,
    clientReply,
    clientSetinfo,
    clientSetname,
    clientUnblock,
    clientUnpause,
  ],
};
