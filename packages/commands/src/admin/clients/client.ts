/** CLIENT: inspects and controls connections. */
import { NOT_AN_INTEGER, SYNTAX_ERROR } from '../../args.ts';
import { subcommandSyntaxError } from '../../errors.ts';
import { clampToSafeInteger } from '../../values/int64.ts';
import type { AdminCall, AdminContainerCommand, AdminSubcommand } from '../admin-server.ts';
import { clientListLine, parseClientType } from './client-info.ts';
import { clientKill } from './client-kill.ts';
import { INVALID_NAME_ERROR, isClientName, MAX_NAME_BYTES } from './client-name.ts';
import type { ClientFilter } from './client-query.ts';
import { type ClientRequest, parseClientScope, scopedClientHandlers } from './client-scope.ts';
import { TRACKING_SUBCOMMANDS } from './client-tracking.ts';

export const client: AdminContainerCommand = {
  name: 'client',
  since: '2.4.0',
  summary: 'Inspects and controls connections.',
  helpSince: '5.0.0',
  shared: { flags: ['noscript', 'loading', 'stale'] },
  subcommands: {
    ...TRACKING_SUBCOMMANDS,
    getname: {
      since: '2.6.9',
      summary: 'Returns the name of the connection.',
      run(call): void {
        const { reply } = call;
        const { name } = call.session;
        if (name === '') reply.null();
        else reply.text(name);
      },
    },
    id: {
      since: '5.0.0',
      summary: 'Returns the ID of the connection, which no other open connection of the ring has.',
      run(call): void {
        call.reply.integer(call.session.id);
      },
    },
    info: {
      tips: ['nondeterministic_output'],
      since: '6.2.0',
      summary: 'Describes the connection.',
      run(call): void {
        const facts = call.server.client(call.session.id);
        call.reply.verbatim(facts === undefined ? '' : `${clientListLine(facts)}\n`);
      },
    },
    kill: clientKill,
    list: {
      flags: ['admin', 'noscript', 'loading', 'stale'],
      tips: ['nondeterministic_output'],
      summary: 'Lists the connections of all members of a ring, one per line. SCOPE overrides `--client-scope`.',
      complexity: 'O(N)',
      syntax:
        '[SCOPE <NODE | RING | REACHABLE>] [TYPE <NORMAL | MASTER | REPLICA | PUBSUB>] [ID client-id:integer ...]',
      ...scopedClientHandlers(parseList),
    },
    'no-evict': connectionSwitch(
      'noEvict',
      '7.0.0',
      'Makes this connection the last to be closed when client buffers use too much memory.',
    ),
    'no-touch': connectionSwitch(
      'noTouch',
      '7.2.0',
      'Keeps the reads that this node runs for the connection from protecting keys against eviction.',
    ),
    pause: {
      flags: ['admin', 'noscript', 'loading', 'stale'],
      since: '2.9.50',
      summary: 'Suspends the commands of all clients.',
      syntax: 'timeout:integer [WRITE | ALL]',
      run(call): void {
        const { args, server, reply } = call;
        let writesOnly = false;
        if (args.count > 3) {
          writesOnly = call.isWord(3, 'write');
          if (!writesOnly && !call.isWord(3, 'all')) {
            return reply.error('ERR CLIENT PAUSE mode must be WRITE or ALL');
          }
        }
        const forMs = call.int64(2);
        if (forMs === undefined) return reply.error('ERR timeout is not an integer or out of range');
        if (forMs < 0) return reply.error('ERR timeout is negative');
        server.pauses.pause(clampToSafeInteger(forMs), writesOnly);
        reply.ok();
      },
    },
    reply: {
      needsConnection: true,
      since: '3.2.0',
      summary: 'Turns replies on or off, or skips the next one.',
      syntax: '<ON | OFF | SKIP>',
      run(call): void {
        if (call.isWord(2, 'on')) {
          call.session.replies = 'on';
          call.session.unsuppressed = undefined;
          call.reply.ok();
        } else if (call.isWord(2, 'off')) {
          call.session.replies = 'off';
        } else if (call.isWord(2, 'skip')) {
          if (call.session.replies !== 'off') call.session.replies = 'skip';
        } else call.reply.error(SYNTAX_ERROR);
      },
    },
    setinfo: {
      needsConnection: true,
      since: '7.2.0',
      summary: 'Sets the name or the version of the client library.',
      syntax: '<LIB-NAME libname | LIB-VER libver>',
      run(call): void {
        const { reply } = call;
        const value = call.text(3, MAX_NAME_BYTES + 1);
        const isName = call.isWord(2, 'lib-name');
        if (!isName && !call.isWord(2, 'lib-ver')) return reply.error(`ERR Unrecognized option '${call.text(2)}'`);
        if (!isClientName(value)) {
          return reply.error(`ERR ${call.text(2)} cannot contain spaces, newlines or special characters.`);
        }
        if (isName) call.session.libraryName = value;
        else call.session.libraryVersion = value;
        if (isName) call.server.onClientNamed(value);
        reply.ok();
      },
    },
    setname: {
      needsConnection: true,
      since: '2.6.9',
      summary: 'Sets the name of the connection; an empty name removes it.',
      syntax: 'connection-name',
      run(call): void {
        const name = call.text(2, MAX_NAME_BYTES + 1);
        if (!isClientName(name)) return call.reply.error(INVALID_NAME_ERROR);
        call.session.name = name;
        call.server.onClientNamed(name);
        call.reply.ok();
      },
    },
    unblock: {
      flags: ['admin', 'noscript', 'loading', 'stale'],
      since: '5.0.0',
      summary: 'Ends the wait of a blocked client, as if it had timed out or with an error.',
      complexity: 'O(log N)',
      syntax: 'client-id:integer [TIMEOUT | ERROR]',
      ...scopedClientHandlers(parseUnblock),
    },
    unpause: {
      flags: ['admin', 'noscript', 'loading', 'stale'],
      since: '6.2.0',
      summary: 'Resumes clients after CLIENT PAUSE.',
      complexity: 'O(N)',
      run(call): void {
        call.server.pauses.unpause();
        call.reply.ok();
      },
    },
  },
};

function parseList(call: AdminCall): ClientRequest | string {
  const { count } = call.args;
  const hasScope = count > 3 && call.isWord(2, 'scope');
  const scope = hasScope ? parseClientScope(call, 3) : undefined;
  if (hasScope && scope === undefined) return SYNTAX_ERROR;
  const first = hasScope ? 4 : 2;
  const filters: ClientFilter[] = [];
  if (count === first + 2 && call.isWord(first, 'type')) {
    const value = parseClientType(call, first + 1);
    if (value === undefined) return `ERR Unknown client type '${call.text(first + 1)}'`;
    filters.push({ by: 'type', value });
  } else if (count > first + 1 && call.isWord(first, 'id')) {
    const ids = Array.from({ length: count - first - 1 }, (_, at) => call.int64(first + 1 + at));
    if (ids.includes(undefined)) return 'ERR Invalid client ID';
    filters.push({ by: 'id', ids: ids.map(Number) });
  } else if (count !== first) return SYNTAX_ERROR;
  return { action: 'list', filters, scope, reply: (into, { lines }) => into.verbatim(lines) };
}

function parseUnblock(call: AdminCall): ClientRequest | string {
  const { args } = call;
  if (args.count > 4) return subcommandSyntaxError(args, 'CLIENT');
  const hasError = args.count === 4 && call.isWord(3, 'error');
  if (args.count === 4 && !hasError && !call.isWord(3, 'timeout')) {
    return 'ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR';
  }
  const id = call.int64(2);
  if (id === undefined) return NOT_AN_INTEGER;
  return {
    action: hasError ? 'unblock-with-error' : 'unblock',
    filters: [{ by: 'id', ids: [Number(id)] }],
    reply: (into, { count }) => into.integer(count),
  };
}

function connectionSwitch(field: 'noEvict' | 'noTouch', since: string, summary: string): AdminSubcommand {
  const run = (call: AdminCall): void => {
    const on = call.isWord(2, 'on');
    if (!on && !call.isWord(2, 'off')) return call.reply.error(SYNTAX_ERROR);
    call.session[field] = on;
    call.reply.ok();
  };
  const flags = ['admin', 'noscript', 'loading', 'stale'] as const;
  return { flags, since, summary, syntax: '<ON | OFF>', needsConnection: true, run };
}
