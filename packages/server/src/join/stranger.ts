/**
 * Detects peers that connect to a founding node. Nobody can have been told of this place yet, unless there is a cluster
 * already in which this node was a member: its disk is new, the cluster is not, and a second one must not be founded
 * beside it.
 */
import type { PeerIdentity } from '@torc/base/ports/transport';
import { CodecError } from '@torc/base/errors';
import { HELLO } from '@torc/wire/frame/frame';
import { FRAME, FrameReader, MORE } from '@torc/wire/frame/frame-reader';
import { decodeHello } from '@torc/wire/frame/hello';
import type { PeerPort } from '../ports/transport-tcp.ts';

const SILENCE_MS = 3000;

export function onStranger(port: PeerPort, found: (who: PeerIdentity) => void): void {
  port.gate.taker = ({ socket, head }) => {
    const reader = new FrameReader();
    socket.setTimeout(SILENCE_MS, () => socket.destroy());
    const received = (chunk: Uint8Array): void => {
      reader.feed(chunk);
      const progress = reader.next();
      if (progress === MORE) return;
      // Anything but a handshake of this version is ignored.
      const who = progress === FRAME && reader.kind === HELLO ? identityIn(reader) : undefined;
      socket.destroy();
      if (who !== undefined) found(who);
    };
    socket.on('data', received).resume();
    if (head !== undefined) received(head);
  };
}

function identityIn({ bytes, start, end }: FrameReader): PeerIdentity | undefined {
  try {
    return decodeHello(bytes, start, end).identity;
  } catch (error) {
    if (!(error instanceof CodecError)) throw error;
    return undefined;
  }
}
