/**
 * Starts a cluster member for tests, by default as the only member. Its commands run through partition leaders, as in
 * any cluster.
 */
import assert from 'node:assert/strict';
import type { MemberAddress } from '@torc/base/address';
import { memberOf } from '@torc/control/member';
import { RingApi } from '@torc/control/ring-api';
import { enrolDataDirectory } from '@torc/ring/membership/enrol';
import { initialShardingLayouts } from '@torc/ring/membership/initial-sharding-layouts';
import { composeNode } from '@torc/node/compose';
import type { RingOptions } from '@torc/testkit/processes/torc-ring';
import { NodeRuntime } from '@torc/server/runtime';
import {
  membershipFromPeerList,
  type PeerListEntry,
  parsePeerList,
  type RingCreationSettings,
} from '@torc/server/settings/peer-list';
import { RespServer } from '@torc/server/resp/resp-server';
import type { RespServerOptions } from '@torc/server/resp/resp-server-options';
import { toRespServerOptions, type ServeOptions } from '@torc/server/server';
import { MemoryNetwork } from '@torc/server/ports/transport-memory';
import { interceptLeaders, type InterceptedLeaders } from './intercepted-leaders.ts';
import { joinRing } from '@torc/control/compose';
import { until } from '@torc/testkit/until';

/** State shared by the nodes of one test cluster: the in-memory network, the addresses and the member list. */
export class TestClusterState {
  readonly network: MemoryNetwork = new MemoryNetwork();
  readonly places = new Map<string, MemberAddress>();
  readonly members: readonly PeerListEntry[];

  constructor(count: number) {
    // List fixed ports: they are part of the cluster's identity, whereas the ports really bound differ at each start.
    const listed = Array.from({ length: count }, (_, i) => `n${i + 1}=127.0.0.1:${17001 + i}/resp=${7001 + i}`);
    this.members = parsePeerList(listed.join(','));
  }
}

export class InProcessMember implements AsyncDisposable {
  readonly port: number;
  readonly server: RespServer;
  readonly leaders: InterceptedLeaders;
  /** Resolves when a client requests a shutdown. */
  readonly shutdownRequested: Promise<void>;
  readonly #close: () => Promise<void>;

  private constructor(
    server: RespServer,
    leaders: InterceptedLeaders,
    shutdownRequested: Promise<void>,
    close: () => Promise<void>,
  ) {
    this.port = server.info.port;
    this.server = server;
    this.leaders = leaders;
    this.shutdownRequested = shutdownRequested;
    this.#close = close;
  }

  /** Starts member `number` of the cluster described by `cluster`. */
  static async start(
    options: Pick<
      ServeOptions,
      'dataDirectory' | 'debugCommand' | 'engine' | 'maxValueBytes' | 'latencyBudgetMs' | 'treeSizes'
    > &
      Pick<RespServerOptions, 'table'> &
      Pick<RingOptions, 'layout'> &
      Pick<RingCreationSettings, 'partitions'>,
    cluster: TestClusterState = new TestClusterState(1),
    number = 1,
  ): Promise<InProcessMember> {
    const name = `n${number}`;
    const { members, network, places } = cluster;
    const setting = await NodeRuntime.acquireSilently(options);
    const { clock, disk } = setting.ports;
    const layouts = initialShardingLayouts(options.layout === 'sharded' ? { unsharded: [] } : {}, members);
    const { partitions } = options;
    const membership = membershipFromPeerList(members, name, true, { ...layouts, ...(partitions && { partitions }) });
    const { identity, topology } = await enrolDataDirectory(disk, membership);
    const { actor, boot } = identity;
    const member = memberOf(
      await composeNode(
        setting.ports,
        setting.listener,
        setting.options,
        joinRing({
          actor,
          topology,
          boot,
          transport: (own) => network.open({ clock, address: name, identity: own }),
        }),
      ),
    );
    assert(member !== undefined);
    const leaders = interceptLeaders(member.router, actor);
    const ringHost = {
      ring: new RingApi(member, clock),
      placeOf: (node: string) => places.get(node),
      listed: members,
      leaders,
    };
    const serving = { ...options, host: '127.0.0.1', port: 0, maxConnections: 1000, version: '0.1.0' };
    const server = new RespServer(member.node, clock, {
      ...toRespServerOptions(serving, setting),
      ringHost,
      table: options.table,
    });
    setting.server = server;
    member.begin(server.runner);
    const port = await server.listen();
    places.set(name, { host: '127.0.0.1', respPort: port, peerPort: 0 });
    await until('every partition has a leader', 60_000, () => ringHost.ring.isJoined);
    return new InProcessMember(server, leaders, setting.shutdownRequested, async () => {
      server.finish();
      await server.idle();
      await member.node.close();
      await server.close();
      await setting.close();
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#close();
  }
}
