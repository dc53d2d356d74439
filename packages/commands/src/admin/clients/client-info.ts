/** The description of clients in CLIENT LIST and CLIENT INFO, and their types for filters. */
import { escapeByteString } from '@torc/base/bytes';
import { DEFAULT_USER } from '../../acl/user.ts';
import type { Call } from '../../call.ts';
import type { Session } from '../../session.ts';

/** The nodes whose connections a command covers (`client-scope.ts`). */
export const CLIENT_SCOPES = ['node', 'ring', 'reachable'] as const;
/** `auto` is the default, and no argument of SCOPE. */
export type ClientScope = (typeof CLIENT_SCOPES)[number] | 'auto';

export interface ClientInfo {
  readonly session: Session;
  readonly isMonitor: boolean;
  /** The `address:port` of the client, and of the server side of its connection. */
  readonly address: string;
  readonly localAddress: string;
  readonly ageSeconds: number;
  readonly idleSeconds: number;
  /**
   * `inputBytes` is the buffered size of an incomplete command. `outputBytes` is the size of the replies that have not
   * been written to the socket yet.
   */
  readonly inputBytes: number;
  readonly outputBytes: number;
  /** Bytes written to the socket that the client has not read yet. */
  readonly unsentBytes: number;
}

export interface ClientRegistry {
  client(id: number): ClientInfo | undefined;
  /** Closes a connection immediately. */
  kill(id: number): void;
}

/** Formats one line of CLIENT LIST with Redis's fields. Fields for features that Torc lacks are 0. */
export function clientListLine(facts: ClientInfo, id: number = facts.session.id): string {
  const { session, inputBytes, outputBytes, unsentBytes } = facts;
  const multi = session.transaction?.isOpen === true ? session.transaction.queue.length : -1;
  const topics = session.subscriber?.topics;
  const fields: readonly (readonly [string, string | number])[] = [
    ['id', id],
    ['addr', facts.address],
    ['laddr', facts.localAddress],
    ['fd', -1],
    ['name', session.name],
    ['age', facts.ageSeconds],
    ['idle', facts.idleSeconds],
    ['flags', clientFlags(facts)],
    ['db', session.db],
    ['sub', topics?.channel.size ?? 0],
    ['psub', topics?.pattern.size ?? 0],
    ['ssub', topics?.shard.size ?? 0],
    ['multi', multi],
    ['qbuf', inputBytes],
    ['qbuf-free', 0],
    ['argv-mem', 0],
    ['multi-mem', 0],
    ['rbs', session.reply.bytes.length],
    ['rbp', 0],
    ['obl', outputBytes],
    ['oll', 0],
    ['omem', unsentBytes],
    ['tot-mem', inputBytes + session.reply.bytes.length + unsentBytes],
    ['events', 'r'],
    ['cmd', session.lastCommand === '' ? 'NULL' : session.lastCommand],
    ['user', escapeByteString(session.account?.name ?? DEFAULT_USER)],
    ['redir', session.tracking?.options.redirect ?? -1],
    ['resp', session.reply.protocol],
    ['lib-name', session.libraryName],
    ['lib-ver', session.libraryVersion],
  ];
  return fields.map(([name, value]) => `${name}=${value}`).join(' ');
}

function clientFlags({ isMonitor, session }: ClientInfo): string {
  let flags = isMonitor ? 'O' : '';
  if (clientTypeOf(session) === 'pubsub') flags += 'P';
  if (session.transaction?.isOpen === true) flags += 'x';
  if (session.blocked?.hasWaited === true || session.isPaused) flags += 'b';
  if (session.tracking !== undefined) flags += 't';
  if (session.tracking?.isRedirectBroken === true) flags += 'R';
  if (session.tracking?.options.mode === 'bcast') flags += 'B';
  if (session.closing) flags += 'c';
  if (session.isUnixSocket) flags += 'U';
  if (session.noEvict) flags += 'e';
  if (session.noTouch) flags += 'T';
  return flags === '' ? 'N' : flags;
}

export function clientTypeOf({ subscriber }: Session): 'normal' | 'pubsub' {
  return subscriber?.isSubscribed === true ? 'pubsub' : 'normal';
}

/** Parses a Redis client type. No client of Torc has the type of a master or a replica. */
export function parseClientType(call: Call, arg: number): string | undefined {
  return ['normal', 'pubsub', 'master', 'slave', 'replica'].find((word) => call.isWord(arg, word));
}
