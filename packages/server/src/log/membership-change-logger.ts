/** Logs membership changes and added or removed members, from the statistics that `NodeStateLogger` polls. */
import type { MembershipChangeStatus } from '@torc/ring/membership/change-results';
import type { NodeLog } from './node-log.ts';

export class MembershipChangeLogger {
  readonly #log: Pick<NodeLog, 'emit'>;
  /**
   * The state of each membership change at the last poll, by change id. `undefined` before the first poll. The first
   * poll logs nothing, because the changes that it finds began before this process started.
   */
  #states: ReadonlyMap<number, MembershipChangeStatus['state']> | undefined;
  /** The member names at the last poll, by numeric node id. */
  #members: ReadonlyMap<number, string> | undefined;

  constructor(log: Pick<NodeLog, 'emit'>) {
    this.#log = log;
  }

  poll(
    changes: readonly MembershipChangeStatus[],
    members: readonly { readonly actor: number; readonly node: string }[],
  ): void {
    const names = new Map(members.map(({ actor, node }) => [actor, node]));
    const before = this.#members ?? names;
    for (const [actor, member] of names) if (!before.has(actor)) this.#log.emit('member-added', { member });
    for (const change of changes) this.#pollChange(change);
    for (const [actor, member] of before) if (!names.has(actor)) this.#log.emit('member-removed', { member });
    this.#members = names;
    this.#states = new Map(changes.map(({ id, state }) => [id, state]));
  }

  #pollChange({ id, kind, node, state, replicas, bytes, beganMs, endedMs }: MembershipChangeStatus): void {
    const before = this.#states === undefined ? state : this.#states.get(id);
    if (before === undefined) this.#log.emit('change-began', { id, kind, member: node ?? undefined, replicas, bytes });
    if (state === (before ?? 'running')) return;
    if (endedMs === null) this.#log.emit('change-steered', { id, state });
    else this.#log.emit('change-ended', { id, state, tookMs: endedMs - beganMs });
  }
}
