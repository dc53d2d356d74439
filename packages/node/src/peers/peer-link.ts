/** What a node knows of its connection to a peer. */
import type { Timer } from '@torc/base/ports/clock';
import type { Connection } from '@torc/base/ports/transport';
import type { Waiting } from './peer-request.ts';

/** A connection to a peer that this node opened, or opens again. */
export interface Link {
  readonly actor: number;
  readonly address: string;
  connection: Connection | undefined;
  isOpen: boolean;
  /** Something was sent in this round, or gossip doubts the peer: it is asked for a sign of life. */
  isWanted: boolean;
  backoffMs: number;
  retry: Timer | undefined;
  readonly waiting: Map<number, Waiting>;
}

export function closedLink(actor: number, address: string, backoffMs: number): Link {
  const state = { connection: undefined, isOpen: false, isWanted: false, retry: undefined };
  return { actor, address, backoffMs, waiting: new Map(), ...state };
}

/** How full a connection to a peer is. */
export interface LinkFigures {
  readonly actor: number;
  readonly isOpen: boolean;
  /** Bytes that were sent and have not gone out. */
  readonly queuedBytes: number;
  /** Requests that have no reply yet. */
  readonly waiting: number;
}

export function figuresOf({ actor, isOpen, connection, waiting }: Link): LinkFigures {
  return { actor, isOpen, queuedBytes: connection?.queuedBytes ?? 0, waiting: waiting.size };
}
