/**
 * Whether this node still holds what it once acknowledged, as far as it can tell.
 *
 * - `new`: it has started and has met nobody. Its replicas wait, because its peers may know that this disk is not the one it had.
 * - `sound`: those that can be reached have nothing against it.
 * - `suspect`: its disk is another one, an older copy, or was salvaged. Its replicas do nothing until their placement
 *   numbers are raised and their marks say that they are empty. Then it is sound, and leaders rebuild them.
 *
 * A node whose peers are all held down is sound after all, so that it can be reached at low levels; but not one whose disk has
 * never met anybody: that may be an empty one in the place of another, with nothing to show and stamps that were given before.
 *
 * Not noticed: a copy of a disk from before a start of which only nodes know that are down now; it is noticed when
 * one of them is back. And a copy that was taken in the very start that was the last one of the disk it replaces.
 */
import { assert } from '@torc/base/assert';
import type { Probe } from '@torc/base/ports/probe';

export type RecoveryState = 'new' | 'sound' | 'suspect';

export interface RecoveryStatusParts {
  readonly probe: Probe;
  /** Whether any start on this disk has met a peer. */
  hasMet(): boolean;
  /** Other members: by the newest topology. */
  others(): readonly number[];
  isDown(actor: number): boolean;
}

export class RecoveryStatus {
  readonly #parts: RecoveryStatusParts;
  readonly #met = new Set<number>();
  #state: RecoveryState = 'new';
  #doubts = 0;
  #onDoubt = (): void => {};

  constructor(parts: RecoveryStatusParts) {
    this.#parts = parts;
  }

  get state(): RecoveryState {
    return this.#state;
  }

  /** How often it has become suspect: that may be over within milliseconds. */
  get doubts(): number {
    return this.#doubts;
  }

  get isSuspect(): boolean {
    return this.#state === 'suspect';
  }

  /** Whether this start has given up all that earlier ones promised: no peer can know anything worse. */
  get isCleared(): boolean {
    return this.#doubts > 0 && this.#state === 'sound';
  }

  /** Whether replicas may talk to a peer. A peer that was down at the start may yet know that this disk is an old copy. */
  isAcceptedBy(actor: number): boolean {
    return this.#met.has(actor) || this.isCleared;
  }

  /** `listener` is called when the node becomes suspect, and when it is cleared. */
  onDoubt(listener: () => void): void {
    this.#onDoubt = listener;
  }

  /** A peer has nothing against this start. */
  met(actor: number): void {
    this.#met.add(actor);
    this.look();
  }

  /** Looks whether there is anybody left to meet: now and then, because peers go down. */
  look(): void {
    if (this.#state !== 'new') return;
    const parts = this.#parts;
    const all = parts.others();
    if (all.length > 0 && !parts.hasMet()) return;
    if (all.every((actor) => this.#met.has(actor) || parts.isDown(actor))) this.#state = 'sound';
  }

  suspect(why: string): void {
    if (this.#state === 'suspect') return;
    this.#parts.probe.reached(`suspect-${why}`);
    this.#state = 'suspect';
    this.#doubts += 1;
    this.#onDoubt();
  }

  /** The topology says that its replicas are rebuilding. */
  cleared(): void {
    assert(this.#state === 'suspect', 'only what is suspect is cleared');
    this.#state = 'sound';
    this.#onDoubt();
  }
}
