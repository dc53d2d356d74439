/**
 * Leaders for doors that are tested without the protocol: a node runs what it is given at once. What rests on a batch is answered
 * when that is durable.
 */
import type { CommandRunner, LeaderDoor, LedCommand, LedOutcome } from '@torc/node/leader/led-command';
import type { TorcNode } from '@torc/node/node';
import { partitionOf } from '@torc/base/position';

const PARTITION_BITS = 4;

/** What a test does with a command in place of `carry`, which runs it as it should be. */
export type Meddling = (command: LedCommand, ended: (outcome: LedOutcome) => void, carry: () => void) => void;

interface Waiting {
  readonly batch: number;
  readonly reply: Uint8Array;
  readonly ended: (outcome: LedOutcome) => void;
}

export class LocalLeaders implements LeaderDoor {
  meddling: Meddling = (_command, _ended, carry) => carry();
  readonly #node: Pick<TorcNode, 'buckets'>;
  readonly #runner: () => CommandRunner;
  readonly #actor: number;
  /** Those of all nodes, this one included: each leads every so-manieth partition, and has no followers. */
  readonly #all: LocalLeaders[];
  #waiting: Waiting[] = [];

  constructor(node: Pick<TorcNode, 'buckets'>, actor: number, runner: () => CommandRunner, all: LocalLeaders[]) {
    this.#node = node;
    this.#actor = actor;
    this.#runner = runner;
    this.#all = all;
    all.push(this);
  }

  partitionAt(db: number, position: number): number | undefined {
    const isThere = this.#node.buckets.some((bucket) => bucket.db === db);
    return isThere ? partitionOf(position, PARTITION_BITS) : undefined;
  }

  leaderOf(partition: number): number {
    return this.#leading(partition).#actor;
  }

  leads(partition: number): boolean {
    return this.#leading(partition) === this;
  }

  #leading(partition: number): LocalLeaders {
    return this.#all[partition % this.#all.length] as LocalLeaders;
  }

  run(command: LedCommand, _deadlineMs: number, ended: (outcome: LedOutcome) => void): void {
    this.meddling(command, ended, () => this.#leading(command.partition).#carry(command, ended));
  }

  /** Never: every command goes by way of `run`. */
  begins(): boolean {
    return false;
  }

  hasCopy(): boolean {
    return false;
  }

  hasHints(): boolean {
    return false;
  }

  ran(): boolean {
    return true;
  }

  waits(): void {}

  durable(batch: number): void {
    const all = this.#waiting;
    this.#waiting = all.filter((one) => one.batch > batch);
    for (const one of all)
      if (one.batch <= batch) one.ended({ outcome: 'answered', reply: one.reply, isWeak: false, disks: 1 });
  }

  refused(batch: number): void {
    const all = this.#waiting;
    this.#waiting = all.filter((one) => one.batch !== batch);
    const text = 'the disk is full: nothing was written; reads and deletes still work';
    for (const one of all) if (one.batch === batch) one.ended({ outcome: 'rejected', code: 'disk-full', text });
  }

  #carry(command: LedCommand, ended: (outcome: LedOutcome) => void): void {
    const carried = this.#runner().run(command.body);
    if (carried instanceof Promise)
      return void carried.then(() => this.#leading(command.partition).#carry(command, ended));
    const { pendingBatch, reply } = carried;
    if (pendingBatch === 0) ended({ outcome: 'answered', reply, isWeak: false, disks: 1 });
    else this.#waiting.push({ batch: pendingBatch, reply, ended });
  }
}
