/** CLIENT: describes and steers connections. */
import { SYNTAX_ERROR, NOT_AN_INTEGER } from '@torc/commands/command';
import { clientLine, clientType } from './clients.ts';
import type { Session } from '@torc/commands/session';
import { type Int64, clampToSafe } from '@torc/commands/values/int64';
import { isClientName, MOST_NAME_BYTES, BAD_NAME } from './client-name.ts';
import { badSubcommand } from '@torc/commands/errors';
import type { Container, Subcommand } from '@torc/commands/table/row';
import { clientKill } from './client-kill.ts';

export const client: Container = {
  name: 'client',
  since: '2.4.0',
  summary: 'Inspects and controls connections.',
  helpSince: '5.0.0',
  shared: { flags: ['noscript', 'loading', 'stale'] },
  subcommands: {
    getname: {
      since: '2.6.9',
      summary: 'Returns the name of the connection.',
      run(session): void {
        const { name, reply } = session;
        if (name === '') reply.null();
        else reply.text(name);
      },
    },
    id: {
      since: '5.0.0',
      summary: 'Returns the ID of the connection, which is unique within the process.',
      run(session): void {
        session.reply.integer(session.id);
      },
    },
    /** CLIENT INFO: the line of CLIENT LIST for this connection. */
    info: {
      tips: ['nondeterministic_output'],
      since: '6.2.0',
      summary: 'Describes the connection.',
      run(session): void {
        const facts = session.info.client(session.id);
        session.reply.verbatim(facts === undefined ? '' : `${clientLine(facts)}\n`);
      },
    },
    kill: clientKill,
    list: {
      flags: ['admin', 'noscript', 'loading', 'stale'],
      tips: ['nondeterministic_output'],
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
    },
    'no-evict': connectionSwitch('noEvict', '7.0.0', 'Makes this connection the last to be evicted.'),
    'no-touch': connectionSwitch('noTouch', '7.2.0', 'Sets a flag that is only shown: reads are not tracked.'),
    pause: {
      flags: ['admin', 'noscript', 'loading', 'stale'],
      since: '2.9.50',
      summary: 'Suspends the commands of all clients.',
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
    },
    reply: {
      since: '3.2.0',
      summary: 'Turns replies on or off, or skips the next one.',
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
    },
    setinfo: {
      since: '7.2.0',
      summary: 'Sets the name or the version of the client library.',
      syntax: '<LIB-NAME libname | LIB-VER libver>',
      run(session): void {
        const { reply } = session;
        const value = session.text(3, MOST_NAME_BYTES + 1);
        const isName = session.isWord(2, 'lib-name');
        if (!isName && !session.isWord(2, 'lib-ver'))
          return reply.error(`ERR Unrecognized option '${session.text(2)}'`);
        if (!isClientName(value)) {
          return reply.error(`ERR ${session.text(2)} cannot contain spaces, newlines or special characters.`);
        }
        if (isName) session.libraryName = value;
        else session.libraryVersion = value;
        reply.ok();
      },
    },
    setname: {
      since: '2.6.9',
      summary: 'Sets the name of the connection; an empty name removes it.',
      syntax: 'connection-name',
      run(session): void {
        const name = session.text(2, MOST_NAME_BYTES + 1);
        if (!isClientName(name)) return session.reply.error(BAD_NAME);
        session.name = name;
        session.reply.ok();
      },
    },
    unblock: {
      flags: ['admin', 'noscript', 'loading', 'stale'],
      since: '5.0.0',
      summary: 'Returns 0: Torc has no blocking commands.',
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
    },
    unpause: {
      flags: ['admin', 'noscript', 'loading', 'stale'],
      since: '6.2.0',
      summary: 'Resumes clients after CLIENT PAUSE.',
      complexity: 'O(N)',
      run(session): void {
        session.info.pauses.unpause();
        session.reply.ok();
      },
    },
  },
};

function connectionSwitch(field: 'noEvict' | 'noTouch', since: string, summary: string): Subcommand {
  const run = (session: Session): void => {
    const on = session.isWord(2, 'on');
    if (!on && !session.isWord(2, 'off')) return session.reply.error(SYNTAX_ERROR);
    session[field] = on;
    session.reply.ok();
  };
  return { flags: ['admin', 'noscript', 'loading', 'stale'], since, summary, syntax: '<ON | OFF>', run };
}
