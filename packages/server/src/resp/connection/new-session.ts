/** Creates the session of a new connection. */
import { Session } from '@torc/commands/session';
import type { ReplyBuffer } from '@torc/wire/resp/reply-buffer';
import type { ServerInfo } from '../../admin/server-info.ts';
import type { ClientSocket } from '../../net/client-socket.ts';
import { isLocalClient, isUnixSocket, remoteAddressOf } from '../../net/socket-addresses.ts';

export function newSession(reply: ReplyBuffer, id: number, socket: ClientSocket, info: ServerInfo): Session {
  const session = new Session(reply, id, () => remoteAddressOf(socket));
  session.isUnixSocket = isUnixSocket(socket);
  session.isProtected = info.isProtectedMode && !isLocalClient(socket);
  session.openedMs = info.clock.monotonicMs();
  session.lastInputMs = session.openedMs;
  return session;
}
