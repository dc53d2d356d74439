/** The services that a node provides to the protocol by which members agree on the next topology. */
import type { Clock } from '@torc/base/ports/clock';
import type { TestInstrumentationProbe } from '@torc/base/ports/probe';
import type { Random } from '@torc/base/ports/random';
import type { Topology } from '../topology/topology.ts';
import type { AgreementReply, AgreementRequest, Vote } from './messages.ts';

export type VoterDiskTrustLevel = 'trusted' | 'doubtful';

export interface AgreementHost {
  readonly actor: number;
  readonly clock: Clock;
  readonly random: Random;
  readonly probe: TestInstrumentationProbe;
  /** Returns the newest committed topology on this node's disk. */
  topology(): Topology;
  /** Persists a committed topology, then applies it. Resolves to whether it, or a newer one, is now in use. */
  adopt(topology: Topology): Promise<boolean>;
  /** Persists the vote. Resolves to whether that succeeded. */
  saveVote(vote: Vote): Promise<boolean>;
  /**
   * Returns whether this node's disk can be trusted to hold all the votes that the node has cast. The answer comes from
   * comparing the disk's state with what the member `actor` knows, and is `undefined` until that comparison is done.
   * `actor` may be this node itself. After a disk loss, the answer is `doubtful` until this node applies a topology
   * that was proposed after the loss.
   */
  trustWith(actor: number): VoterDiskTrustLevel | undefined;
  /** Sends one request to another member, without retries. Resolves to `undefined` on a timeout. */
  ask(actor: number, request: AgreementRequest, deadlineMs: number): Promise<AgreementReply | undefined>;
}
