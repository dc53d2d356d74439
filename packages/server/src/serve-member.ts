/**
 * One member of a ring as a process: real ports, its identity and topology on the disk, sockets to its peers, a RESP door. What
 * `torc start --node … --peers …` runs.
 */
import { FEATURES } from '@torc/base/ports/transport';
import type { Bucket } from '@torc/node/bucket';
import { RingApi } from '@torc/node/api/ring-api';
import { enrol, MembershipError } from '@torc/node/membership/enrol';
import { composeMember, type Member } from '@torc/node/membership/member';
import type { RecoveryReport } from '@torc/storage/recovery';
import { requireUnused } from './directory/directory-lock.ts';
import { requireFreePort } from './net/free-port.ts';
import { NodeLog } from './log/node-log.ts';
import { PeerRefusals } from './log/peer-refusals.ts';
import { requireLoopback } from './net/loopback.ts';
import { expectedMembers, PeerListError, type ListedMember } from './join/peer-list.ts';
import { requireNoTwin } from './join/twin.ts';
import { NodeRuntime } from './runtime.ts';
import type { RingHost, RingManners } from './resp/ring/ring-host.ts';
import { RespDoor } from './resp/resp-door.ts';
import { doorOptions, type ServeOptions } from './server.ts';
import { PeerPort, tcpTransport } from './ports/transport-tcp.ts';
import { Watching } from './watching.ts';

export interface MemberOptions extends Omit<ServeOptions, 'host' | 'port'>, RingManners {
  readonly node: string;
  /** All members: `parsePeerList`. */
  readonly members: readonly ListedMember[];
  /** A directory that belongs to nobody may become a member of a new cluster. */
  readonly mayFound: boolean;
  /** Of a ring that is founded; the default ones without. */
  readonly buckets?: readonly Bucket[];
}

export { MembershipError };

/** The newest format that this node reads and writes. */
const FORMAT_NUMBER = 1;

/** How often it is looked whether there is a connection to every member. */
const JOIN_POLL_MS = 20;

export class MemberServer {
  readonly host: string;
  readonly port: number;
  readonly node: string;
  readonly metricsPort: number | undefined;
  readonly recovery: RecoveryReport;
  readonly failed: Promise<Error>;
  /** Resolves when a client asked for the end with SHUTDOWN: `close` is to be called then. */
  readonly asked: Promise<void>;
  readonly #setting: NodeRuntime;
  readonly #member: Member;
  readonly #door: RespDoor;
  readonly #ring: RingApi;
  readonly #watching: Watching;
  #closing: Promise<void> | undefined;

  private constructor(setting: NodeRuntime, member: Member, door: RespDoor, ring: RingApi, watching: Watching) {
    this.host = door.info.host;
    this.port = door.info.port;
    this.node = ring.nameOf(ring.actor);
    this.metricsPort = watching.metricsPort;
    this.failed = setting.failed;
    this.asked = setting.asked;
    this.recovery = member.node.recovery;
    this.#setting = setting;
    this.#member = member;
    this.#door = door;
    this.#ring = ring;
    this.#watching = watching;
  }

  /** Recovers the directory, serves, and begins to look for its peers. Everything taken is let go of when it rejects. */
  static async start(options: MemberOptions): Promise<MemberServer> {
    const { logger, members, node } = options;
    const own = members.find((listed) => listed.node === node);
    if (own === undefined) throw new PeerListError(`the list does not name ${node}, which is to be started`);
    requireLoopback(own.host);
    requireUnused(options.dataDirectory);
    const port = new PeerPort({ host: own.host, port: own.peerPort });
    try {
      // Before anything is opened: of two processes that claim one place in the list, one gets no further.
      await port.bound;
      await requireFreePort(own.host, own.respPort);
      // Lines of several members are often read together.
      const setting = await NodeRuntime.take(options, new NodeLog(logger?.child({ node })));
      setting.starting(options.version);
      return await MemberServer.#open(options, own, setting, port).catch(async (error: unknown) => {
        await setting.close();
        throw error;
      });
    } catch (error) {
      port.close();
      throw error;
    }
  }

  static async #open(
    options: MemberOptions,
    own: ListedMember,
    setting: NodeRuntime,
    port: PeerPort,
  ): Promise<MemberServer> {
    const { members, node, mayFound, buckets, metricsPort } = options;
    const { disk, clock } = setting.ports;
    const { identity, topology } = enrol(disk, expectedMembers(members, node, mayFound, buckets));
    const { clusterId, actor, boot } = identity;
    const refusals = new PeerRefusals(setting.log, () => clock.monotonicMs());
    await requireNoTwin(clusterId, own, members);
    const places = new Map(members.map((member) => [member.node, member]));
    const ports = {
      ...setting.ports,
      transport: (started: number) =>
        tcpTransport({
          clock,
          identity: { clusterId, node, boot: started, formatNumber: FORMAT_NUMBER, features: FEATURES },
          address: node,
          port,
          book: (name) => {
            const place = places.get(name);
            return place === undefined ? undefined : { host: place.host, port: place.peerPort, node: name };
          },
          refused: refusals.refused,
        }),
    };
    // What they are was settled when the cluster was founded.
    const nodeOptions = { ...setting.options, buckets: topology.buckets };
    // Before there is a node: with room for no client there is to be none.
    const toDoor = doorOptions({ ...options, host: own.host, port: own.respPort }, setting, members.length - 1);
    const membership = { actor, topology, boot, withoutMajority: options.withoutMajority };
    const member = await composeMember(ports, setting.listener, nodeOptions, membership);
    setting.report(member.node.recovery);
    const ring = new RingApi(member, clock);
    const { leaders } = member;
    const { keyScope = 'ring', multiOverSlots = 'each' } = options;
    const placeOf: RingHost['placeOf'] = (name) => places.get(name);
    const ringHost = { ring, placeOf, listed: members, leaders, keyScope, multiOverSlots };
    const door = new RespDoor(member.node, clock, { ...toDoor, ringHost });
    setting.door = door;
    leaders.begin(door.runner);
    const watched = { setting, node: member.node, door, ring, ringHost, host: own.host, metricsPort };
    const watching = await Watching.begin(watched).catch(async (error: unknown) => {
      await member.close();
      throw error;
    });
    setting.ports.executor.warm();
    return new MemberServer(setting, member, door, ring, watching);
  }

  /** Settles when it serves together with every member; never, when it is closed before. */
  async joined(): Promise<void> {
    const { clock } = this.#setting.ports;
    while (!this.#ring.isJoined) {
      await new Promise<void>((resolve) => {
        clock.setTimer(JOIN_POLL_MS, resolve);
      });
    }
  }

  /** Answers what is under way, makes everything durable and lets go of peers and directory. */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    await this.#watching.end();
    this.#door.finish();
    await this.#door.idle();
    await this.#member.close();
    await this.#door.close();
    await this.#setting.close();
  }
}
