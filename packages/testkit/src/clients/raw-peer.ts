/** A raw socket with which a test sends arbitrary bytes to a peer port and reads the response. */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import type { PeerIdentity } from '@torc/base/ports/transport';
import { HEADER_BYTES, FRAME_KIND_HELLO, writeFrame, type FrameKind } from '@torc/wire/frame/frame';
import { encodeHello } from '@torc/wire/frame/hello';

export class RawPeer {
  readonly socket: Socket;
  readonly #heard: Buffer[] = [];
  readonly ended: Promise<void>;

  private constructor(socket: Socket) {
    this.socket = socket;
    socket.on('data', (chunk: Buffer) => this.#heard.push(chunk));
    socket.on('error', () => {});
    this.ended = new Promise((resolve) => {
      socket.on('close', () => resolve());
    });
  }

  static async connect(port: number): Promise<RawPeer> {
    const socket = connect({ host: '127.0.0.1', port });
    await once(socket, 'connect');
    return new RawPeer(socket);
  }

  get heard(): Uint8Array {
    return Buffer.concat(this.#heard);
  }
}

export function helloFrame(identity: PeerIdentity, version?: number): Uint8Array {
  const payload = encodeHello({ kind: 'urgent', identity });
  if (version !== undefined) payload[8] = version;
  return frameOf(FRAME_KIND_HELLO, 0, payload);
}

export function frameOf(kind: FrameKind, number: number, payload: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(HEADER_BYTES + payload.length);
  writeFrame(bytes, 0, kind, number, payload, 0, payload.length);
  return bytes;
}
