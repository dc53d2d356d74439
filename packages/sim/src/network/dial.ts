/**
 * The simulated handshake: one round trip as in TCP, after which each side sends a greeting that identifies it.
 *
 * The accepting side rejects with `wrong-peer` a node that belongs to another cluster or has the same name as itself.
 */
import { areIncompatible, type CloseReason, type PeerIdentity } from '@torc/base/ports/transport';
import type { SimConnection } from './connection.ts';
import type { NetworkPath } from './path.ts';
import type { SimTransport } from './transport.ts';

export interface ConnectAttempt {
  readonly end: SimConnection;
  readonly out: NetworkPath;
  readonly back: NetworkPath;
  /** Returns the process that currently listens at the address. */
  readonly target: () => SimTransport | undefined;
}

/** Sends the initial packet, like a TCP SYN. The handshake message follows once that is answered. */
export function sendSyn({ end, out, back, target }: ConnectAttempt): void {
  const isDialing = (): boolean => !end.hasEnded;
  const answer = (land: () => void): void => {
    back.transmit({ isWanted: isDialing, isRetransmitted: isDialing, land });
  };
  out.transmit({
    isWanted: isDialing,
    isRetransmitted: isDialing,
    land: () => answer(target()?.accept === undefined ? () => end.end('refused') : () => end.sendHandshake()),
    refused: () => end.end('refused'),
  });
}

/** Handles the dialer's handshake message: accepts the connection, or replies with the reason for rejecting it. */
export function answerHandshake(
  from: SimTransport,
  dialed: ConnectAttempt,
  makeTaken: (target: SimTransport) => SimConnection,
): SimConnection | undefined {
  const { end, back, target } = dialed;
  const there = target();
  const accept = there?.accept;
  const reply = (reason: CloseReason, peer?: PeerIdentity): void => {
    const isDialing = (): boolean => !end.hasEnded;
    back.transmit({ isWanted: isDialing, isRetransmitted: isDialing, land: () => end.end(reason, peer) });
  };
  if (there === undefined || accept === undefined) {
    reply('refused');
    return undefined;
  }
  const [mine, theirs] = [from.identity, there.identity];
  if (mine.clusterId !== theirs.clusterId || mine.node === theirs.node) {
    reply('wrong-peer');
    return undefined;
  }
  if (areIncompatible(mine, theirs)) {
    reply('incompatible', theirs);
    return undefined;
  }
  const taken = makeTaken(there);
  end.other = taken;
  taken.other = end;
  taken.openAccepted(mine, accept);
  return taken;
}
