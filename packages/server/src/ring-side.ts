/** The parts that a server has only as a ring member: peer connections, member addresses and clock monitoring. */
import type { Refused } from '@torc/node/admin/change-results';
import { RingApi } from '@torc/node/admin/ring-api';
import type { Autoscaler } from '@torc/node/autoscale/autoscaler';
import { hintPolicyOf } from '@torc/node/hints/hint-policy';
import type { Member, Membership } from '@torc/node/member';
import { REPLICATED } from '@torc/storage/commit-log/sync-pace';
import { nodeAutoscaler } from './autoscale/node-autoscaler.ts';
import type { MemberChanges } from './join/member-changes.ts';
import { addressText } from './join/node-address.ts';
import { formingHost, ownAddress, type OwnAddress } from './join/own-address.ts';
import { ownEntry, usualPeerPort } from './join/own-entry.ts';
import { ClockSkewMonitor } from './join/clock-skew-monitor.ts';
import { type MemberAddress, PeerListError } from './join/peer-list.ts';
import type { Peering, PeerSide } from './join/peering.ts';
import type { NodeCredentials } from './node-credentials.ts';
import { requireProtection, UnsafeBindError } from './protection.ts';
import { ScanScope } from '@torc/commands/routing/scan-scope';
import type { RingHost } from './admin/ring-host.ts';
import type { NodeRuntime } from './runtime.ts';
import type { ServeOptions } from './server.ts';
import { nodeNameOf } from './tls/certificates.ts';

export class RingSide {
  /** Resolves to the id of the ring that the other members run, if this node has enrolled in another. */
  readonly mistaken: Promise<string>;
  readonly host: RingHost;
  readonly changes: MemberChanges;
  readonly clocks: ClockSkewMonitor;
  readonly #peers: PeerSide;
  readonly #autoscaler: Autoscaler | undefined;
  readonly #scanScope: ScanScope | undefined;

  constructor(member: Member, peers: PeerSide, runtime: NodeRuntime, options: ServeOptions) {
    const { log } = runtime;
    const { clock } = runtime.ports;
    const { node, router: leaders } = member;
    const { keyScope = 'ring', multiOverSlots = 'each', redirect = 'off' } = options;
    const ring = new RingApi(member, clock);
    const mayJoin = (name: string): boolean => options.admit !== 'added' || this.#autoscaler?.expects(name) === true;
    const { roll, changes } = peers.serve(member, ring, mayJoin);
    node.engine.log.pace.limits = REPLICATED;
    member.ring.onChange(({ members }) => {
      runtime.peers = members.length - 1;
    });
    this.#peers = peers;
    this.mistaken = new Promise((resolve) => peers.choice.watch(clock, runtime.ports.disk, resolve));
    this.changes = changes;
    const seed = addressText(peers.own.advertised);
    this.#autoscaler = options.autoscale && nodeAutoscaler(options.autoscale, { clock, log, ring: ring.scaled, seed });
    this.#scanScope = keyScope === 'node' ? new ScanScope({ leaders, ring }, clock) : undefined;
    this.host = {
      ring,
      autoscaler: this.#autoscaler,
      placeOf: (name) => roll.addresses.of(name),
      answerJoin: (asker) => changes.answerJoin(asker),
      listed: roll.members,
      leaders,
      keyScope,
      scanScope: this.#scanScope,
      multiOverSlots,
      redirect,
    };
    const ask = async (peer: string): Promise<number | undefined> => (await roll.call(peer))?.timeMs;
    this.clocks = new ClockSkewMonitor({ clock, wallMs: () => node.wallMs(), peers: () => roll.others, ask });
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
    let isTold = false;
    const look = (): void => {
      if (isTold || !growth.isRemoved) return;
      isTold = true;
      listener(this.#peers.node);
    };
    growth.onChange(look);
    look();
  }

  close(): Promise<void> {
    this.clocks.close();
    this.#autoscaler?.close();
    this.#scanScope?.close();
    return this.#peers.closeCalls();
  }
}

/** Combines the membership stored in the data directory with the server's settings. */
export function membershipOf(
  enrolled: Membership,
  options: ServeOptions,
  documents: Pick<Membership, 'users' | 'functions'>,
): Membership {
  const { withoutMajority, spareAfterMs, version: release } = options;
  // With `keyScope` set to `node`, a key scan on one node returns only the slots that CLUSTER SLOTS assigns to that
  // node as master. Clients scan all masters and combine the results. For this to work, the master of a slot must be
  // the actual leader of the slot's partition. The leader placement policy `spread` is forced for that reason.
  const leaderPlacement = options.keyScope === 'node' ? 'spread' : options.leaderPlacement;
  const manners = { withoutMajority, leaderPlacement, spareAfterMs, hintPolicy: hintPolicyOf(options) };
  return { ...enrolled, ...manners, ...documents, release, hasReports: true };
}

/** Returns the peer settings for converting a standalone node, listening on `port`, into a one-member ring. */
export function lonePeering(
  options: ServeOptions,
  port: number,
  { peers: { certificates } }: NodeCredentials,
): (Peering & { readonly address: OwnAddress }) | Refused {
  try {
    const peerPort = options.peerPort ?? usualPeerPort(port);
    const address = ownAddress(options, { host: formingHost(options), respPort: port, peerPort });
    requireProtection(options, { bind: address.bind, port, isMember: true });
    const node = certificates && nodeNameOf(certificates.value.own);
    if (certificates !== undefined && node === undefined) {
      throw new PeerListError('--tls-cluster needs a node certificate: create one with torc cert node');
    }
    const own = ownEntry(node === undefined ? {} : { node }, address);
    return { node: own.node, members: [own], mayFound: true, foundsAlone: true, address };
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
