/**
 * A member's calls to the others, and its answers to theirs: each tells its address and its time, and where it knows the
 * rest to be. So a member that has moved is found, as long as it reaches one other. `docs/protocols/peer-auth.md`.
 */
import { setMaxListeners } from 'node:events';
import { pid } from 'node:process';
import { DiskError } from '@torc/base/errors';
import type { Clock, Timer } from '@torc/base/ports/clock';
import type { Disk } from '@torc/base/ports/disk';
import type { NodeLog } from '../log/node-log.ts';
import type { PeerDialer } from '../peer-auth/peer-dialer.ts';
import { readMoves, writeMoves } from './addresses-file.ts';
import { callMember } from './ask-member.ts';
import { answerOfMember, joinReply, type JoinAnswer } from './join-answer.ts';
import { MemberAddresses } from './member-addresses.ts';
import { addressText } from './node-address.ts';
import type { ListedMember, MemberAddress } from './peer-list.ts';
import { parseQuestion, type Presence, presenceLine } from './questions.ts';

/** Published in `docs/operating/limits.md`. `PeerClocks` calls the members that do answer. */
const RECALL_MS = 1000;

export interface RollCallParts {
  readonly node: string;
  readonly clusterId: string;
  readonly members: readonly ListedMember[];
  /** The address of `--join`: it is called while a member is missing, whoever is there. */
  readonly seed: MemberAddress | undefined;
  readonly dialer: PeerDialer;
  readonly clock: Clock;
  readonly disk: Disk;
  readonly log: NodeLog;
}

export class RollCall {
  readonly addresses: MemberAddresses;
  /** The time that the node judges expiry by, once there is a node. */
  wallMs: (() => number) | undefined;
  readonly #parts: RollCallParts;
  readonly #end = new AbortController();
  /** Members that did not answer their last call. */
  readonly #missing: Set<string>;
  /** Members whose recall is under way; the empty name stands for the seed. */
  readonly #recalling = new Set<string>();
  #isAnnouncing = false;
  #timer: Timer | undefined;
  #saved: Promise<void> = Promise.resolve();

  constructor(parts: RollCallParts) {
    const { node, members, disk, log, clock } = parts;
    const moves = readMoves(disk);
    if (moves === undefined) log.emit('addresses-not-kept', { error: 'the file is damaged' });
    this.#parts = parts;
    this.addresses = new MemberAddresses(node, members, moves ?? [], clock.monotonicMs());
    this.#missing = new Set(members.map((member) => member.node).filter((name) => name !== node));
    setMaxListeners(0, this.#end.signal);
  }

  /** Tells the others this address: at once, and then each second those that have not answered. */
  announce(address: MemberAddress): void {
    const { node, members, clock } = this.#parts;
    this.addresses.told(node, address, clock.monotonicMs());
    this.#isAnnouncing = true;
    this.#timer?.cancel();
    for (const member of members) if (member.node !== node) void this.call(member.node);
    this.#recallLater();
  }

  /** Tries each place where the member may be. `undefined`: it answered at none. */
  async call(node: string): Promise<Presence | undefined> {
    for (const address of this.addresses.candidates(node)) {
      const presence = await this.callAt(address, node);
      if (presence !== undefined) return presence;
    }
    this.#missing.add(node);
    return undefined;
  }

  /** `undefined`: no member of this ring is there, or not the one that is meant. */
  async callAt(address: MemberAddress, meant?: string): Promise<Presence | undefined> {
    const { node: own, clusterId, dialer } = this.#parts;
    const { signal } = this.#end;
    const told = this.#isAnnouncing ? this.addresses.of(own) : undefined;
    const question = { kind: 'roll-call', clusterId, ...(told && { address: told }) } as const;
    const presence = await callMember(dialer, {
      address,
      question,
      signal,
      ...(meant !== undefined && { node: meant }),
    });
    if (signal.aborted || presence?.clusterId !== clusterId || presence.node !== (meant ?? presence.node))
      return undefined;
    for (const [node, place] of presence.places) {
      if (node === presence.node) this.#heard(node, place);
      else this.addresses.hinted(node, place);
    }
    if (told !== undefined) this.#missing.delete(presence.node);
    return presence;
  }

  /** `from` has passed the gate under that name. `undefined`: the line is no question for this ring. */
  answer(from: string, line: string): string | undefined {
    const { clusterId } = this.#parts;
    const question = parseQuestion(line);
    if (question?.kind === 'join') return joinReply((asker) => this.answerJoin(asker), question.member, from);
    if (question?.clusterId !== clusterId) return undefined;
    if (question.address !== undefined) this.#heard(from, question.address);
    const places = new Map(Object.entries(this.addresses.all));
    return presenceLine({ clusterId, processId: pid, places, ...(this.wallMs && { timeMs: this.wallMs() }) });
  }

  /** Throws a `JoinRefusal`. */
  answerJoin(asker: ListedMember): JoinAnswer {
    const { members, clock } = this.#parts;
    return answerOfMember(members, asker, this.addresses.mayReturn(asker.node, asker, clock.monotonicMs()));
  }

  /** Settles when it writes to the directory no more. */
  async close(): Promise<void> {
    this.#end.abort();
    this.#timer?.cancel();
    await this.#saved;
  }

  #heard(node: string, address: MemberAddress): void {
    const { node: own, clock, log } = this.#parts;
    if (node === own || this.#end.signal.aborted || !this.addresses.told(node, address, clock.monotonicMs())) return;
    log.emit('peer-moved', { peer: node, address: addressText(address) });
    this.#saved = this.#saved.then(() => this.#save());
  }

  async #save(): Promise<void> {
    try {
      await writeMoves(this.#parts.disk, this.addresses.moves);
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      this.#parts.log.emit('addresses-not-kept', { error: error.message });
    }
  }

  #recallLater(): void {
    const { clock, seed } = this.#parts;
    this.#timer = clock.setTimer(RECALL_MS, () => {
      this.#recallLater();
      for (const node of this.#missing) this.#recall(node, () => this.call(node));
      if (seed !== undefined && this.#missing.size > 0) this.#recall('', () => this.callAt(seed));
    });
  }

  #recall(name: string, call: () => Promise<unknown>): void {
    if (this.#recalling.has(name)) return;
    this.#recalling.add(name);
    void call().finally(() => this.#recalling.delete(name));
  }
}
