/** The things that the agreement needs of its node. */
import type { Clock } from '@torc/base/ports/clock';
import type { Probe } from '@torc/base/ports/probe';
import type { Random } from '@torc/base/ports/random';
import type { Topology } from '../topology/topology.ts';
import type { AgreementReply, AgreementRequest, Vote } from './messages.ts';

export type Trust = 'trusted' | 'doubtful';

export interface AgreementHost {
  readonly actor: number;
  readonly clock: Clock;
  readonly random: Random;
  readonly probe: Probe;
  /** The newest committed document on this node's disk. */
  topology(): Topology;
  /** Makes a committed document durable, then uses it. False: neither it nor a newer one is in use. */
  adopt(topology: Topology): Promise<boolean>;
  /** Settles with whether the vote is durable. */
  saveVote(vote: Vote): Promise<boolean>;
  /**
   * How far this node's disk is trusted in dealings with a member, which may be itself. It is `doubtful` from a loss
   * until the node uses a document that was proposed after the loss. Undefined: that is not known yet.
   */
  trustWith(actor: number): Trust | undefined;
  /** Asks another member once. Undefined: no reply came before the deadline. */
  ask(actor: number, request: AgreementRequest, deadlineMs: number): Promise<AgreementReply | undefined>;
}
