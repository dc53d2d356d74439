/** HELLO, AUTH and RESET. The reply to a wrong password is delayed, and the connection runs nothing meanwhile. */
import { denyClient } from '../../acl/access-check.ts';
import { DEFAULT_USER } from '../../acl/user.ts';
import { argText, SYNTAX_ERROR } from '../../args.ts';
import type { AdminCall, AdminCommandRow } from '../admin-server.ts';
import { availabilityZone, serverMode } from '../server-mode.ts';
import { INVALID_NAME_ERROR, isClientName, MAX_NAME_BYTES } from './client-name.ts';

/** Higher than the version in INFO, because redis-py refuses client-side caching if HELLO reports less than 7.4. */
const HELLO_VERSION = '7.4.0';

const WRONG_PASSWORD = 'WRONGPASS invalid username-password pair or user is disabled.';
const NOT_AUTHENTICATED =
  'NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO AUTH <user> <pass> option can be used to authenticate the client and select the RESP protocol version at the same time';
const NO_PASSWORD_SET =
  'ERR AUTH <password> called without any password configured for the default user. Are you sure your configuration is correct?';

type Login = readonly [name: string, password: Uint8Array];

interface HelloOptions {
  protocol: 2 | 3;
  name: string;
  login: Login | undefined;
}

const hello: AdminCommandRow = {
  name: 'hello',
  needsConnection: true,
  flags: ['noscript', 'loading', 'stale', 'fast', 'no_auth', 'allow_busy'],
  since: '6.0.0',
  comesAfterAll: true,
  summary: 'Selects RESP2 or RESP3, authenticates, and describes the server.',
  syntax: '[protover:integer [AUTH username password] [SETNAME clientname]]',
  isSecret: (_args, arg) => arg >= 2,
  mayQueue: (call) => hasNoUsers(call) || helloLogin(call) === undefined,
  begin: (call) => failedLoginDelay(call, helloLogin(call)),
  run(call): void {
    const { server, session, reply } = call;
    const asked = parseHello(call);
    if (typeof asked === 'string') return reply.error(asked);
    if (asked.login !== undefined && !server.access.logIn(session, ...asked.login))
      return reply.error(loginError(call, asked.login));
    if (session.account === undefined) return reply.error(session.isDenied ? denyClient(session) : NOT_AUTHENTICATED);
    session.name = asked.name;
    reply.protocol = asked.protocol;
    describe(call);
  },
};

/** Returns the options, or an error reply as a string. */
function parseHello(call: AdminCall): HelloOptions | string {
  const { args, reply } = call;
  const { name } = call.session;
  const asked: HelloOptions = { protocol: reply.protocol, name, login: undefined };
  if (args.count > 1) {
    const protocol = call.int64(1);
    if (protocol === undefined) return 'ERR Protocol version is not an integer or out of range';
    if (protocol !== 2 && protocol !== 3) return 'NOPROTO unsupported protocol version';
    asked.protocol = protocol;
  }
  for (let at = 2; at < args.count; at += 1) {
    const left = args.count - at - 1;
    if (call.isWord(at, 'auth') && left >= 2) {
      asked.login = [argText(args, at + 1), call.copy(at + 2)];
      at += 2;
    } else if (call.isWord(at, 'setname') && left >= 1) {
      asked.name = call.text(at + 1, MAX_NAME_BYTES + 1);
      if (!isClientName(asked.name)) return INVALID_NAME_ERROR;
      at += 1;
    } else {
      return `ERR Syntax error in HELLO option '${call.text(at)}'`;
    }
  }
  return asked;
}

function helloLogin(call: AdminCall): Login | undefined {
  const asked = parseHello(call);
  return typeof asked === 'string' ? undefined : asked.login;
}

function describe(call: AdminCall): void {
  const { reply, session } = call;
  const mode = serverMode(call);
  reply.value({
    server: 'redis',
    version: HELLO_VERSION,
    proto: reply.protocol,
    id: session.id,
    mode,
    role: mode === 'sentinel' ? undefined : 'master',
    modules: [],
    availability_zone: availabilityZone(call.server),
  });
}

const auth: AdminCommandRow = {
  name: 'auth',
  needsConnection: true,
  flags: ['noscript', 'loading', 'stale', 'fast', 'no_auth', 'allow_busy'],
  since: '1.0.0',
  comesAfterAll: true,
  summary: 'Authenticates the connection as a user; without a name, as `default`.',
  complexity: 'O(N)',
  syntax: '[username] password',
  isSecret: (_args, arg) => arg >= 1,
  mayQueue: hasNoUsers,
  begin(call) {
    const login = parseAuth(call);
    return typeof login === 'string' ? undefined : failedLoginDelay(call, login);
  },
  run(call): void {
    const { server, reply } = call;
    const login = parseAuth(call);
    if (typeof login === 'string') reply.error(login);
    else if (server.access.logIn(call.session, ...login)) reply.ok();
    else reply.error(loginError(call, login));
  },
};

/** Returns the credentials, or an error reply as a string. */
function parseAuth(call: AdminCall): Login | string {
  const { args, server, session } = call;
  if (args.count > 3) return SYNTAX_ERROR;
  if (args.count === 3) return [argText(args, 1), call.copy(2)];
  const needsNone = server.access.users.default.user.isNopass && !session.isDenied;
  return needsNone ? NO_PASSWORD_SET : [DEFAULT_USER, call.copy(1)];
}

function loginError({ server, session }: AdminCall, [name]: Login): string {
  return server.access.isProtectedFrom(session, name) ? denyClient(session) : WRONG_PASSWORD;
}

function failedLoginDelay(call: AdminCall, login: Login | undefined): Promise<void> | undefined {
  return login && call.server.access.failedLoginDelay(call.session, ...login);
}

/**
 * Whether no users or passwords are configured. Only then may a login command be queued in MULTI. Failed logins are
 * normally delayed, but not inside EXEC, so a transaction would let a client try thousands of passwords at once.
 */
function hasNoUsers({ server }: AdminCall): boolean {
  return server.access.users.isUnused;
}

const reset: AdminCommandRow = {
  name: 'reset',
  needsConnection: true,
  flags: ['noscript', 'loading', 'stale', 'fast', 'no_auth', 'allow_busy'],
  since: '6.2.0',
  summary: 'Resets the connection: transaction, subscriptions, tracking, user, database, levels, protocol and name.',
  skipsQueue: true,
  comesAfterAll: true,
  runsWhileSubscribed: true,
  run({ node, reply, server, session }): void {
    session.transaction = undefined;
    if (session.subscriber !== undefined) node.broker.subscriptions.removeAll(session.subscriber);
    server.access.begin(session);
    server.monitors.remove(session);
    server.tracker.disable(session);
    session.db = 0;
    session.name = '';
    session.noEvict = false;
    session.noTouch = false;
    session.readsFromReplica = false;
    session.useDefaultLevels();
    session.replies = 'on';
    reply.protocol = 2;
    reply.status('RESET');
  },
};

export const HELLO_COMMANDS: readonly AdminCommandRow[] = [hello, auth, reset];
