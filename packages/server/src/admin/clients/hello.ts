/** HELLO and AUTH: the handshake. The reply to a wrong password is delayed, and the connection runs nothing meanwhile. */
import { DEFAULT_USER } from '@torc/commands/acl/user';
import { REDIS_VERSION } from '../info/info-sections.ts';
import { isClientName, MOST_NAME_BYTES, BAD_NAME } from './client-name.ts';
import { byteString } from '@torc/commands/args';
import { SYNTAX_ERROR } from '@torc/commands/command';
import type { Session } from '@torc/commands/session';
import type { Row } from '@torc/commands/table/row';

const WRONG_PASSWORD = 'WRONGPASS invalid username-password pair or user is disabled.';
const NOT_AUTHENTICATED =
  'NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO AUTH <user> <pass> option can be used to authenticate the client and select the RESP protocol version at the same time';
const NO_PASSWORD_SET =
  'ERR AUTH <password> called without any password configured for the default user. Are you sure your configuration is correct?';

type Login = readonly [name: string, password: Uint8Array];

interface Greeting {
  protocol: 2 | 3;
  name: string;
  login: Login | undefined;
}

const hello: Row = {
  name: 'hello',
  flags: ['noscript', 'loading', 'stale', 'fast', 'no_auth', 'allow_busy'],
  since: '6.0.0',
  comesAfterAll: true,
  summary: 'Picks RESP2 or RESP3, authenticates, and describes the server.',
  syntax: '[protover:integer [AUTH username password] [SETNAME clientname]]',
  mayQueue: (session) => hasNoUsers(session) || helloLogin(session) === undefined,
  begin: (session) => delayOf(session, helloLogin(session)),
  run(session): void {
    const { info, reply } = session;
    const asked = parseHello(session);
    if (typeof asked === 'string') return reply.error(asked);
    if (asked.login !== undefined && !info.access.logIn(session, ...asked.login)) return reply.error(WRONG_PASSWORD);
    if (session.account === undefined) return reply.error(NOT_AUTHENTICATED);
    session.name = asked.name;
    reply.protocol = asked.protocol;
    describe(session);
  },
};

/** A string is an error reply. */
function parseHello(session: Session): Greeting | string {
  const { args, name, reply } = session;
  const asked: Greeting = { protocol: reply.protocol, name, login: undefined };
  if (args.count > 1) {
    const protocol = session.int64(1);
    if (protocol === undefined) return 'ERR Protocol version is not an integer or out of range';
    if (protocol !== 2 && protocol !== 3) return 'NOPROTO unsupported protocol version';
    asked.protocol = protocol;
  }
  for (let at = 2; at < args.count; at += 1) {
    const left = args.count - at - 1;
    if (session.isWord(at, 'auth') && left >= 2) {
      asked.login = [byteString(args, at + 1), session.copy(at + 2)];
      at += 2;
    } else if (session.isWord(at, 'setname') && left >= 1) {
      asked.name = session.text(at + 1, MOST_NAME_BYTES + 1);
      if (!isClientName(asked.name)) return BAD_NAME;
      at += 1;
    } else {
      return `ERR Syntax error in HELLO option '${session.text(at)}'`;
    }
  }
  return asked;
}

function helloLogin(session: Session): Login | undefined {
  const asked = parseHello(session);
  return typeof asked === 'string' ? undefined : asked.login;
}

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

const auth: Row = {
  name: 'auth',
  flags: ['noscript', 'loading', 'stale', 'fast', 'no_auth', 'allow_busy'],
  since: '1.0.0',
  comesAfterAll: true,
  summary: 'Authenticates the connection as a user; without a name, as `default`.',
  complexity: 'O(N)',
  syntax: '[username] password',
  mayQueue: hasNoUsers,
  begin(session) {
    const login = parseAuth(session);
    return typeof login === 'string' ? undefined : delayOf(session, login);
  },
  run(session): void {
    const { info, reply } = session;
    const login = parseAuth(session);
    if (typeof login === 'string') reply.error(login);
    else if (info.access.logIn(session, ...login)) reply.ok();
    else reply.error(WRONG_PASSWORD);
  },
};

/** A string is an error reply. */
function parseAuth(session: Session): Login | string {
  const { args, info } = session;
  if (args.count > 3) return SYNTAX_ERROR;
  if (args.count === 3) return [byteString(args, 1), session.copy(2)];
  return info.access.users.default.user.isNopass ? NO_PASSWORD_SET : [DEFAULT_USER, session.copy(1)];
}

function delayOf(session: Session, login: Login | undefined): Promise<void> | undefined {
  return login && session.info.access.delayOf(session, ...login);
}

/** EXEC waits for no delay: where there are passwords, a transaction could try thousands at once. */
function hasNoUsers({ info }: Session): boolean {
  return info.access.users.isUnused;
}

export const HELLO_ROWS: readonly Row[] = [hello, auth];
