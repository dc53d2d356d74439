/** The parts that a server has only as a ring member: peer connections, member addresses and clock monitoring. */
import type { MemberAddress } from '@torc/base/address';
import type { RefusedTopologyChange } from '@torc/ring/membership/change-results';
import { RingApi } from '@torc/control/ring-api';
import type { Autoscaler } from '@torc/control/autoscale/autoscaler';
import { hintPolicyOf } from '@torc/ring/hints/hint-policy';
import type { RingMember, JoinRingOptions } from '@torc/control/member';
import { CLUSTER_INLINE_SYNC_LIMITS } from '@torc/storage/commit-log/inline-sync-policy';
import type { Users } from './acl/users.ts';
import { createAutoscaler } from './autoscale/node-autoscaler.ts';
import type { MembershipChangeHandler } from './join/membership-change-handler.ts';
import { addressText } from './settings/node-address.ts';
import { hostToAdvertise, ownAddress, type OwnAddress } from './settings/own-address.ts';
import { ownMemberEntry, defaultPeerPort } from './settings/own-entry.ts';
import { ClockSkewMonitor } from './health/clock-skew-monitor.ts';
import { PeerListError } from './settings/peer-list.ts';
import type { PeerSettings, PeerNetwork } from './join/peer-network.ts';
import type { NodeCredentials } from './node-credentials.ts';
import { requireSecureBind, UnsafeBindError } from './secure-bind.ts';
import { SlotsScannedByThisNode } from '@torc/commands/routing/slots-scanned-by-this-node';
import type { ServerRingAccess } from './admin/server-ring-access.ts';
import type { NodeRuntime } from './runtime.ts';
import type { ServeOptions } from './server.ts';
import { nodeNameOf } from './tls/certificates.ts';

export class RingMemberServices {
  /** Resolves to the id of the ring that the other members run, if this node has enrolled in another. */
  readonly wrongRingFound: Promise<string>;
  readonly host: ServerRingAccess;
  readonly changes: MembershipChangeHandler;
  readonly clocks: ClockSkewMonitor;
  readonly #peers: PeerNetwork;
  readonly #autoscaler: Autoscaler | undefined;
  readonly #scanScope: SlotsScannedByThisNode | undefined;

  constructor(member: RingMember, peers: PeerNetwork, runtime: NodeRuntime, options: ServeOptions, users: Users) {
    const { log } = runtime;
    const { clock } = runtime.ports;
    const { node, router: leaders } = member;
    const { keyScope = 'ring', multiOverSlots, redirect = 'off' } = options;
    const ring = new RingApi(member, clock);
    const mayJoin = (name: string): boolean => options.admit !== 'added' || this.#autoscaler?.expects(name) === true;
    const { addressExchange, changes } = peers.serve(member, ring, { mayJoin, settings: { node, users } }, (error) =>
      runtime.listener.stopped(error),
    );
    node.uses.refusesCrossSlot = multiOverSlots === 'refuse';
    node.engine.log.pace.limits = CLUSTER_INLINE_SYNC_LIMITS;
    member.ring.onChange(({ members }) => {
      runtime.peers = members.length - 1;
    });
    this.#peers = peers;
    this.wrongRingFound = new Promise((resolve) => peers.choice.watch(clock, runtime.ports.disk, resolve));
    this.changes = changes;
    const seed = addressText(peers.own.advertised);
    this.#autoscaler =
      options.autoscale && createAutoscaler(options.autoscale, { clock, log, ring: ring.scaled, seed });
    this.#scanScope = keyScope === 'node' ? new SlotsScannedByThisNode({ leaders, ring }, clock) : undefined;
    this.host = {
      ring,
      autoscaler: this.#autoscaler,
      placeOf: (name) => addressExchange.addresses.of(name),
      answerJoin: (asker) => changes.answerJoin(asker),
      listed: addressExchange.members,
      traffic: peers.traffic,
      leaders,
      keyScope,
      scanScope: this.#scanScope,
      multiOverSlots,
      redirect,
    };
    const ask = async (peer: string): Promise<number | undefined> => (await addressExchange.query(peer))?.timeMs;
    this.clocks = new ClockSkewMonitor({
      clock,
      wallMs: () => node.wallMs(),
      peers: () => addressExchange.others,
      ask,
    });
  }

  /**
   * Announces the TLS port to the other members, and starts this member's background tasks. Called once the server is
   * listening, because the TLS port is not known earlier.
   */
  begin(tlsPort: number | undefined): void {
    if (tlsPort !== undefined) this.#peers.announce(withTlsPort(this.#peers.own, tlsPort));
    this.clocks.begin();
    this.#autoscaler?.begin();
    this.#scanScope?.begin();
  }

  /** Calls the listener once, with the node's name, when the node has been removed from the ring. */
  onRemoved(listener: (node: string) => void): void {
    const { growth } = this.host.ring;
    let isNotified = false;
    const look = (): void => {
      if (isNotified || !growth.isRemoved) return;
      isNotified = true;
      listener(this.#peers.node);
    };
    growth.onChange(look);
    look();
  }

  close(): Promise<void> {
    this.clocks.close();
    this.#autoscaler?.close();
    this.#scanScope?.close();
    return this.#peers.stopRequests();
  }
}

/** Combines the membership stored in the data directory with the server's settings. */
export function applyServeOptionsToMembership(
  enrolled: JoinRingOptions,
  options: ServeOptions,
  parts: Pick<JoinRingOptions, 'users' | 'functions' | 'diskListener'>,
): JoinRingOptions {
  const { spareAfterMs, version: release } = options;
  // With `keyScope` set to `node`, a key scan on one node returns only the slots that CLUSTER SLOTS assigns to that
  // node as master. Clients scan all masters and combine the results. For this to work, the master of a slot must be
  // the actual leader of the slot's partition. The leader placement policy `spread` is forced for that reason.
  const leaderPlacement = options.keyScope === 'node' ? 'spread' : options.leaderPlacement;
  const policies = { leaderPlacement, spareAfterMs, hintPolicy: hintPolicyOf(options) };
  return { ...enrolled, ...policies, ...parts, release, hasReports: true };
}

/** Returns the peer settings for converting a standalone node, listening on `port`, into a one-member ring. */
export function peerSettingsForOneMemberRing(
  options: ServeOptions,
  port: number,
  { peers: { certificates } }: NodeCredentials,
): (PeerSettings & { readonly address: OwnAddress }) | RefusedTopologyChange {
  try {
    if (options.isPortClosed === true) throw new PeerListError('a member of a ring needs a TCP port: set --port');
    const peerPort = options.peerPort ?? defaultPeerPort(port);
    const address = ownAddress(options, { host: hostToAdvertise(options), respPort: port, peerPort });
    requireSecureBind(options, { bind: address.bind, port, isMember: true });
    const node = certificates && nodeNameOf(certificates.value.own);
    if (certificates !== undefined && node === undefined) {
      throw new PeerListError('--tls-cluster needs a node certificate: create one with torc cert node');
    }
    const { zone: rack } = options;
    const own = ownMemberEntry({ ...(node !== undefined && { node }), ...(rack !== undefined && { rack }) }, address);
    return { node: own.node, members: [own], mayFound: true, isSoleFounder: true, address };
  } catch (error) {
    if (!(error instanceof PeerListError || error instanceof UnsafeBindError)) throw error;
    return { refused: 'invalid', message: `restart this node with different settings first: ${error.message}` };
  }
}

/**
 * Returns the advertised address with a TLS port added. If TLS uses the normal client port, the advertised TLS port is
 * the advertised client port, which may differ from the port that is bound.
 */
function withTlsPort({ port, advertised }: OwnAddress, tlsPort: number): MemberAddress {
  return { ...advertised, tlsPort: tlsPort === port ? advertised.respPort : tlsPort };
}
