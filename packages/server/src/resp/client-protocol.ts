/** A protocol on a port of its own, such as HTTP, whose requests are translated into RESP commands. */
import type { Socket } from 'node:net';
import type { ClientSocket } from '../net/client-socket.ts';
import type { Connection } from './connection.ts';

export interface ClientProtocol {
  /** The bytes for a client that is rejected because of the connection limit. */
  readonly refusal: string;
  /**
   * Serves an admitted client. It must call `connect` once, before it returns. The resulting connection runs the
   * client's commands, and represents the client in the connection limit and in CLIENT LIST.
   */
  serve(socket: Socket, connect: (link: ClientSocket) => Connection): void;
}
