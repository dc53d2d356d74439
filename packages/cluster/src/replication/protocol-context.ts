/**
 * What the parts of the protocol on one node share.
 */
import type { Probe } from '@torc/base/ports/probe';
import type { Comparison, Copies, Tables } from './changes.ts';
import { type Flaws, flawsOf } from './flaws.ts';
import { Horizon } from './horizon.ts';
import { IncomingStream } from './follower/incoming-stream.ts';
import { LEADER_LIMITS } from './codec/limits.ts';
import { type StreamMark, stopped } from './marks.ts';
import { Outbox } from './outbox.ts';
import { AdaptiveTimeout } from './adaptive-timeout.ts';
import type { Placement, Replica } from './replica.ts';
import type { RequestLimits } from './request-log.ts';

export interface LeaderOptions extends RequestLimits {
  /** How long a follower votes for nobody else after an acknowledgement. Safety rests on it: it is the same on all nodes. */
  readonly leaseMs: number;
  /** A leader that has waited so long for a majority leads no more. */
  readonly stuckMs: number;
  /** What a partition remembers of its changes, for followers that return. */
  readonly backlogBytes: number;
  /** What a message carries at most, and so the most that one command may change. */
  readonly messageBytes: number;
}

export const LEADER_OPTIONS: LeaderOptions = {
  leaseMs: 100,
  stuckMs: 1000,
  backlogBytes: 256 * 1024,
  commandNames: 4096,
  replyBytes: 64 * 1024,
  messageBytes: LEADER_LIMITS.changesBytes,
};

export type PacedWork = 'catch-up' | 'hints';

export interface ProtocolParts {
  readonly node: number;
  readonly boot: number;
  readonly copies: Copies;
  readonly options: LeaderOptions;
  readonly probe: Probe;
  /** A stamp above all that this node gave or heard of. */
  readonly stamp: () => number;
  readonly nowMs: number;
  /** How often the protocol has begun anew in this start of the node, because the disk took something back. */
  readonly begunAgain?: number;
  /** A replica here has come level with a leader, with or without a change; or its copying broke off. */
  readonly onCatchUp?: (outcome: 'equal' | 'complete' | 'aborted') => void;
  /** Whether the copy here has a damaged block that is not given up yet. */
  readonly isDamaged?: (partition: number) => boolean;
  /** Begins to compare the copy here with one that is being replaced by it. Without this all of it is sent. */
  readonly compare?: (partition: number, follower: number) => Comparison;
  /** Without this every copy is sent as records. */
  readonly tables?: Tables;
  /** Does a slice of background work, or answers false: then it is tried again by the next tick. Without this all is done at once. */
  readonly pace?: (kind: PacedWork, work: () => void) => boolean;
  /** Whether commands of this node's clients wait. They may wait for hints, so those are not paced then. */
  readonly holdsCommands?: () => boolean;
}

/** So many streams begin between two beginnings at most. */
const STREAMS_EACH = 2 ** 24;

export const ALL_DIFFERS: Comparison = { differing: 'all' };

const NO_TABLES: Tables = {
  suit: () => false,
  send: () => ({ hasBegun: false, left: 'failed' }),
  isInstalling: () => false,
};

const MOST_DOUBLINGS = 3;

function atOnce(_kind: PacedWork, work: () => void): boolean {
  work();
  return true;
}

export class ProtocolContext {
  readonly node: number;
  /** Above that of every earlier start of this node, on whichever disk. */
  readonly boot: number;
  readonly copies: Copies;
  readonly options: LeaderOptions;
  readonly probe: Probe;
  readonly stamp: () => number;
  readonly onCatchUp: ProtocolParts['onCatchUp'];
  readonly isDamaged: (partition: number) => boolean;
  readonly compare: (partition: number, follower: number) => Comparison;
  readonly pace: (kind: PacedWork, work: () => void) => boolean;
  readonly tables: Tables;
  readonly holdsCommands: () => boolean;
  /** By node, this one too: its `Ack.condition`, unless that is 0. */
  readonly conditions: Map<number, number> = new Map();
  /** Nodes that lead only where no other can: quiesced ones, and those of a data centre that is out. */
  avoided: ReadonlySet<number> = new Set();
  readonly flaws: Flaws;
  readonly replicas: Map<number, Replica> = new Map();
  /** Of all partitions, also of those without a replica here. */
  readonly placements: Map<number, Placement> = new Map();
  readonly outbox: Outbox;
  readonly timeouts: AdaptiveTimeout = new AdaptiveTimeout();
  readonly horizon: Horizon = new Horizon();
  /** The frames of this node: one row of numbers for all partitions and followers. */
  readonly ownStream: StreamMark;
  /** This node's monotonic clock, as of the call that runs. */
  nowMs = 0;
  /** False: every replica here leads or follows, so a tick need not look for elections that are due. */
  mayLackLeaders = true;
  /** Before this no vote is given: the node does not know whom it gave a lease before it started. */
  graceEndMs: number;

  /** Streams that began before, at most. */
  readonly streamsBefore: number;

  constructor(parts: ProtocolParts) {
    const { node, boot, copies, options, probe, stamp, nowMs, onCatchUp, isDamaged, compare, begunAgain = 0 } = parts;
    this.compare = compare ?? (() => ALL_DIFFERS);
    this.tables = parts.tables ?? NO_TABLES;
    this.pace = parts.pace ?? atOnce;
    this.holdsCommands = parts.holdsCommands ?? (() => false);
    this.node = node;
    this.boot = boot;
    this.copies = copies;
    this.options = options;
    this.outbox = new Outbox(options.messageBytes);
    this.probe = probe;
    this.stamp = stamp;
    this.onCatchUp = onCatchUp;
    this.isDamaged = isDamaged ?? (() => false);
    this.flaws = flawsOf(probe);
    this.nowMs = nowMs;
    this.graceEndMs = nowMs + options.leaseMs;
    this.streamsBefore = begunAgain * STREAMS_EACH;
    this.ownStream = new IncomingStream(node, { boot, count: this.streamsBefore }).mark;
  }

  /** Who has a replica of a partition, this node left out. */
  replicasOf(partition: number): number[] {
    const replicas = this.placements.get(partition)?.replicas ?? [];
    return replicas.filter(({ node }) => node !== this.node).map(({ node }) => node);
  }

  /** How long a step of an election may take. It doubles with each that failed: the other nodes may be the slow ones. */
  electionMs({ electionAttempts }: Replica): number {
    const doublings = Math.min(Math.max(electionAttempts - 1, 0), MOST_DOUBLINGS);
    return Math.max(2 * this.options.leaseMs * 2 ** doublings, this.timeouts.extraMs);
  }

  /** The copy stays as it is until the next leader changes it. */
  stopFollowing(replica: Replica, waitMs: number): void {
    if (replica.role.kind === 'follower') replica.role.incoming.rejected.add(replica.partition);
    if (replica.role.kind === 'follower' && replica.role.copying !== undefined) this.onCatchUp?.('aborted');
    if (!this.flaws.positionRises) replica.copy = stopped(replica.copy);
    this.mayLackLeaders = true;
    replica.role = { kind: 'leaderless', dueMs: this.nowMs + waitMs };
    this.copies.markPartition(replica.partition, replica.mark);
  }
}
