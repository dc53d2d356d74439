/** Creates the session of a new connection, with the node's default consistency levels. */
import type { Socket } from 'node:net';
import { Session } from '@torc/commands/session';
import type { ReplyBuffer } from '@torc/wire/resp/reply-buffer';
import type { ServerInfo } from '../../admin/server-info.ts';
import { addressOf } from '../../net/socket-addresses.ts';

export function newSession(reply: ReplyBuffer, id: number, socket: Socket, { clock, ringHost }: ServerInfo): Session {
  const session = new Session(reply, id, () => addressOf(socket));
  session.openedMs = clock.monotonicMs();
  session.lastInputMs = session.openedMs;
  session.readLevel = ringHost?.ring.options.readLevel ?? 'quorum';
  session.writeLevel = ringHost?.ring.options.writeLevel ?? 'quorum';
  return session;
}
