/** All that a node knows of rings: how it becomes a member, and what it then asks of a member's parts. */
import type { RequestId } from '@torc/cluster/replication/messages';
import type { Topology } from '@torc/cluster/topology/topology';
import type { EnginePorts } from '@torc/storage/engine-parts';
import type { CommitLogBatchListener, NodeParts } from './node-parts.ts';
import type { TorcNode } from './node.ts';

/** Makes a node a member. The caller supplies it (`joinRing`), so a standalone node loads none of a member's code. */
export interface RingEntry<Member extends Membership = Membership> {
  readonly actor: number;
  /** A lower bound for the boot number. */
  readonly boot: number;
  readonly topology: Topology;
  /** Whether the node's `maxmemory` flags must leave the ring's budget unchanged. */
  readonly withholdsFlags: boolean;
  /** Reads the member's own files. At startup, this precedes the opening of the storage engine. */
  open(ports: EnginePorts, salvage: boolean): Promise<PrepareMember<Member>>;
}

/** Writes and syncs the files that a member needs. Resolves to a synchronous function that builds its parts. */
export type PrepareMember<Member> = (joining: JoiningNode) => Promise<() => Member>;

export interface JoiningNode {
  readonly node: TorcNode;
  readonly parts: NodeParts;
  readonly listener: CommitLogBatchListener;
  /** Whether the node is already serving as a standalone node. */
  readonly isStandalone: boolean;
}

export interface Membership {
  readonly ring: { member(actor: number): { readonly id: string } | undefined };
  readonly leaders: {
    readonly partitions: {
      openAt(db: number, position: number): number | undefined;
      shareOf(partition: number): { readonly bits: number; readonly index: number };
    };
    onDurable(batch: number): void;
    onRefused(): void;
  };
  readonly router: {
    readonly runningRequest: RequestId | undefined;
    writeAside(partition: number, work: () => void, completes?: RequestId): boolean;
  };
  readonly relocation: { allowsOtherSlot(db: number): boolean };
  readonly recoveryStatus: { update(): void };
  leave(): Promise<void>;
}
