/** Changes of members at a lone node: it becomes a ring of one when the first node is added, and not before. */
import type { ChangeStatus, Refused } from '@torc/node/api/growth-types';
import { FIRST_PARTITIONS } from '@torc/node/membership/first-topology';
import type { TorcNode } from '@torc/node/node';
import { PeerDialer } from '../peer-auth/peer-dialer.ts';
import type { PeerCredentials } from '../peer-auth/peer-credentials.ts';
import { candidateAt, type MemberChanges, type Order, timed, type TimedPlan } from './member-changes.ts';
import type { MemberAddress } from './peer-list.ts';
import type { Candidate } from './questions.ts';

export interface LoneChangesParts {
  readonly node: TorcNode;
  readonly credentials: PeerCredentials;
  /** Whether a node may make itself a member by asking. */
  readonly admitsAny: boolean;
  readonly freeBytes: () => number;
  /** The name that it will have as a member, or why its settings allow no ring. */
  readonly name: () => string | Refused;
  /** Makes it a ring of one, and gives that ring's changes. */
  readonly becomeRing: () => Promise<MemberChanges | Refused>;
}

const WARNINGS = [
  'the node becomes a ring for good: commands that change several keys together then need them in one slot (CROSSSLOT)',
  'with two members a majority is both: add a third before you rely on it',
];

export class LoneChanges implements MemberChanges {
  readonly #parts: LoneChangesParts;
  #becoming: Promise<MemberChanges | Refused> | undefined;

  constructor(parts: LoneChangesParts) {
    this.#parts = parts;
  }

  async plan(order: Order): Promise<TimedPlan | Refused> {
    const checked = order.kind === 'add' ? await this.#check(order.at) : ALONE;
    if ('refused' in checked) return checked;
    const { name, member, freeBytes, bytes } = checked;
    const replicas = FIRST_PARTITIONS;
    const after = { replicasAfter: replicas, bytesAfter: bytes };
    const members = [
      { node: name, replicasBefore: replicas, bytesBefore: bytes, ...after, freeBytes: this.#parts.freeBytes() },
      { node: member.node, replicasBefore: 0, bytesBefore: 0, ...after, freeBytes },
    ];
    const transfers = [{ from: name, to: member.node, replicas, bytes }];
    const state = { imbalanceBefore: 0, imbalanceAfter: 0, isDead: false, isFullyReplicated: false };
    return timed({ epoch: 0, replicas, bytes, transfers, members, violations: [], warnings: WARNINGS, ...state }, []);
  }

  async apply(order: Order): Promise<ChangeStatus | Refused> {
    const ring = order.kind === 'add' ? await this.#ringFor(order.at) : ALONE;
    return 'refused' in ring ? ring : ring.apply(order);
  }

  /** The node at this address has asked to join. */
  ringForJoiner(at: MemberAddress): Promise<MemberChanges | Refused> {
    return this.#parts.admitsAny ? this.#ringFor(at) : Promise.resolve(NOT_ADDED);
  }

  /** Becomes a ring of one, if a node waits at this address that could be its second member. */
  async #ringFor(at: MemberAddress): Promise<MemberChanges | Refused> {
    const checked = await this.#check(at);
    if ('refused' in checked) return checked;
    this.#becoming ??= this.#parts.becomeRing();
    const ring = await this.#becoming;
    if ('refused' in ring) this.#becoming = undefined;
    return ring;
  }

  async #check(at: MemberAddress): Promise<(Candidate & { readonly name: string; readonly bytes: number }) | Refused> {
    const { node, credentials } = this.#parts;
    if (this.#becoming === undefined && node.wasMember) return COPY;
    const name = this.#parts.name();
    if (typeof name !== 'string') return name;
    const candidate = await candidateAt(new PeerDialer(name, credentials), at);
    if ('refused' in candidate) return candidate;
    const { member, freeBytes } = candidate;
    if (member.node === name || member.hostLabel === name) {
      return {
        refused: 'invalid',
        message: `this node will be named ${name}: give the new one another --node and --host-label`,
      };
    }
    const { tableBytes, memtableUsedBytes } = node.figures().engine;
    const bytes = tableBytes + memtableUsedBytes;
    if (freeBytes >= bytes) return { ...candidate, name, bytes };
    return {
      refused: 'room',
      message: `${member.node} has ${freeBytes} bytes free, and a copy takes ${bytes}: make room there`,
    };
  }
}

const ALONE: Refused = { refused: 'invalid', message: 'this node is alone: torc add gives it a second member' };

const NOT_ADDED: Refused = {
  refused: 'invalid',
  message: 'this node runs with --admit added: start the new node with --standby, and use torc add',
};

const COPY: Refused = {
  refused: 'invalid',
  message:
    "this directory is a copy of a member's, and can found no ring: start a ring on new directories, and copy the keys with a client",
};
