/** HELLO [2|3 [AUTH user password] [SETNAME name]]: picks the protocol version. */
import { REDIS_VERSION } from '../../info/info-sections.ts';
import { isDefaultUser, WRONG_PASSWORD } from './auth.ts';
import { isClientName, MOST_NAME_BYTES, BAD_NAME } from '../../clients/client-name.ts';
import type { Command } from '../../command.ts';
import type { Session } from '../../session.ts';

export const hello: Command = {
  name: 'hello',
  writes: false,
  arity: -1,
  flags: ['noscript', 'loading', 'stale', 'fast', 'no_auth', 'allow_busy'],
  keys: [0, 0, 0],
  group: 'connection',
  categories: ['connection'],
  since: '6.0.0',
  comesAfterAll: true,
  summary: 'Picks RESP2 or RESP3 and describes the server.',
  complexity: 'O(1)',
  syntax: '[protover:integer [AUTH username password] [SETNAME clientname]]',
  run(session): void {
    const { args, reply } = session;
    let { protocol } = reply;
    let { name } = session;
    if (args.count > 1) {
      const asked = session.int64(1);
      if (asked === undefined) return reply.error('ERR Protocol version is not an integer or out of range');
      if (asked !== 2 && asked !== 3) return reply.error('NOPROTO unsupported protocol version');
      protocol = asked;
    }
    for (let at = 2; at < args.count; at += 1) {
      const left = args.count - at - 1;
      if (session.isWord(at, 'auth') && left >= 2) {
        if (!isDefaultUser(session, at + 1)) return reply.error(WRONG_PASSWORD);
        at += 2;
      } else if (session.isWord(at, 'setname') && left >= 1) {
        name = session.text(at + 1, MOST_NAME_BYTES + 1);
        if (!isClientName(name)) return reply.error(BAD_NAME);
        at += 1;
      } else {
        return reply.error(`ERR Syntax error in HELLO option '${session.text(at)}'`);
      }
    }
    session.name = name;
    reply.protocol = protocol;
    describe(session);
  },
};

function describe({ reply, id, host }: Session): void {
  reply.map(7);
  reply.text('server');
  reply.text('redis');
  reply.text('version');
  reply.text(REDIS_VERSION);
  reply.text('proto');
  reply.integer(reply.protocol);
  reply.text('id');
  reply.integer(id);
  reply.text('mode');
  reply.text(host === undefined ? 'standalone' : 'cluster');
  reply.text('role');
  reply.text('master');
  reply.text('modules');
  reply.array(0);
}
