/** HELLO and AUTH: the handshake. The one user is `default`, and has no password. */
import { REDIS_VERSION } from '../../info/info-sections.ts';
import { isClientName, MOST_NAME_BYTES, BAD_NAME } from '../../clients/client-name.ts';
import { SYNTAX_ERROR } from '../../command.ts';
import type { Session } from '../../session.ts';
import type { Row } from '../../table/row.ts';

const hello: Row = {
  name: 'hello',
  flags: ['noscript', 'loading', 'stale', 'fast', 'no_auth', 'allow_busy'],
  since: '6.0.0',
  comesAfterAll: true,
  summary: 'Picks RESP2 or RESP3 and describes the server.',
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
  const mode = host === undefined ? 'standalone' : 'cluster';
  reply.value({
    server: 'redis',
    version: REDIS_VERSION,
    proto: reply.protocol,
    id,
    mode,
    role: 'master',
    modules: [],
  });
}

const WRONG_PASSWORD = 'WRONGPASS invalid username-password pair or user is disabled.';

const auth: Row = {
  name: 'auth',
  flags: ['noscript', 'loading', 'stale', 'fast', 'no_auth', 'allow_busy'],
  since: '1.0.0',
  summary: 'Accepts the user `default`: Torc has no passwords.',
  complexity: 'O(N)',
  syntax: '[username] password',
  run(session): void {
    const { args, reply } = session;
    if (args.count > 3) return reply.error(SYNTAX_ERROR);
    if (args.count === 2) {
      return reply.error(
        'ERR AUTH <password> called without any password configured for the default user. Are you sure your configuration is correct?',
      );
    }
    if (isDefaultUser(session, 1)) reply.ok();
    else reply.error(WRONG_PASSWORD);
  },
};

/** Names of users are told apart by case. */
function isDefaultUser(session: Session, arg: number): boolean {
  return session.text(arg) === 'default';
}

export const HELLO_ROWS: readonly Row[] = [hello, auth];
