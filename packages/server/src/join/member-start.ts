/**
 * Decides whether the flags and users of a new data directory become the ring's settings, and logs what a starting
 * member gives up (`docs/internals/protocols/join.md#settings`).
 *
 * 1. A node that joins a ring, or replaces a lost disk, changes no setting of the ring.
 * 2. A node in `--peers` cannot tell from its flags whether it is creating the ring. It withholds its settings until
 *    most members have confirmed that the member has never run before.
 */
import { memberOf, type JoinRingOptions, type RingMember } from '@torc/control/member';
import type { DiskHistoryListener } from '@torc/ring/membership/stale-disk-check';
import type { TorcNode } from '@torc/node/node';
import { sleep } from '@torc/node/time/sleep';
import { runInBackground } from '@torc/storage/background-errors';
import { formatReplicationFactor, replicaShortage, replicationFactorOf } from '@torc/ring/membership/initial-replicas';
import { regroupNewRing } from '@torc/control/moves/new-ring';
import { adoptZone } from '@torc/control/moves/own-zone';
import type { Users } from '../acl/users.ts';
import type { NodeRuntime } from '../runtime.ts';
import { joinSettingsOf, type JoinSettingsSource } from './own-join-settings.ts';
import type { PeerNetwork } from './peer-network.ts';
import { type JoinSettings, replicaDifferences, settingDifferences } from './setting-differences.ts';

const RETRY_MS = 1000;

export interface MemberStartDeps {
  readonly runtime: NodeRuntime;
  readonly peers: PeerNetwork;
  readonly enrolled: JoinRingOptions;
  readonly users: Users;
  readonly options: JoinSettingsSource;
}

export class MemberStart implements DiskHistoryListener {
  readonly #deps: MemberStartDeps;
  #hasBegunRegrouping = false;

  constructor(deps: MemberStartDeps) {
    this.#deps = deps;
  }

  begin(node: TorcNode): void {
    const { runtime, enrolled, options } = this.#deps;
    if (enrolled.withholdsFlags === true)
      void runInBackground(runtime.ports.clock, this.#logDifferences(node, joinSettingsOf(options)));
    this.#checkReplicas();
    const member = memberOf(node);
    if (member !== undefined && options.zone !== undefined)
      void runInBackground(runtime.ports.clock, this.#adoptZone(member, options.zone));
  }

  async onFirstAccepted(node: TorcNode): Promise<void> {
    const { runtime, peers, enrolled, users } = this.#deps;
    this.#regroupOnce(node);
    if (enrolled.withholdsFlags !== true || peers.isJoining) return;
    await node.evictor.settings.applyInitialFlags(runtime.options.maxmemory ?? {});
    await users.shareConfigured();
    // Each exchange also sends this node's document.
    await Promise.all([node.evictor.readSettings(), memberOf(node)?.users?.spread()]);
  }

  onFalseRingSaved(path: string, keys: number): void {
    this.#deps.runtime.log.emit('writes-discarded', { keys, path });
  }

  /** `onFirstAccepted` can be called for several peers at the same time. */
  #regroupOnce(node: TorcNode): void {
    const member = memberOf(node);
    const { runtime, options } = this.#deps;
    if (member === undefined || this.#hasBegunRegrouping) return;
    // If the members must first record their zones, `adoptZone` regroups the ring afterwards.
    if (options.zone !== undefined && options.zone !== member.ring.self?.rack) return;
    this.#hasBegunRegrouping = true;
    void runInBackground(runtime.ports.clock, regroupNewRing(member, runtime.ports.clock));
  }

  #checkReplicas(): void {
    const { runtime, peers, enrolled, options } = this.#deps;
    if (options.replicas === undefined) return;
    const kept = replicationFactorOf(enrolled.topology);
    // A listed founder must keep its flag after `torc replicas`: on a new disk, it derives the ring's id from it.
    if (!peers.choice.isConfiguredRing(enrolled.topology.clusterId)) {
      const own = { replicas: formatReplicationFactor(options.replicas) };
      for (const difference of replicaDifferences(peers.node, own, kept))
        runtime.log.emit('setting-differs', { difference });
    }
    const shortage = replicaShortage(enrolled.topology.members, kept);
    if (shortage !== undefined) runtime.log.emit('too-few-hosts', { shortage });
  }

  async #adoptZone(member: RingMember, zone: string): Promise<void> {
    const { ports, log } = this.#deps.runtime;
    const refusal = await adoptZone(member, ports.clock, zone);
    if (refusal !== undefined) log.emit('zones-not-applied', { why: refusal.message });
  }

  /** Waits until a new member has the ring's settings, and logs those of its own that differ. */
  async #logDifferences(node: TorcNode, own: JoinSettings): Promise<void> {
    const { runtime, peers, users } = this.#deps;
    while (!(await readRingSettings(node))) await sleep(runtime.ports.clock, RETRY_MS);
    for (const difference of settingDifferences(peers.node, own, { node, users }))
      runtime.log.emit('setting-differs', { difference });
  }
}

async function readRingSettings(node: TorcNode): Promise<boolean> {
  const member = memberOf(node);
  if (member?.recoveryStatus.state !== 'sound') return false;
  return (await node.evictor.readSettings()) && (await member.users?.readMajority()) === true;
}
