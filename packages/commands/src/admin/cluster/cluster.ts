/** CLUSTER: describes key placement in Redis Cluster terms. A standalone node owns all slots. */
import { ringPositionOf, slotOf } from '@torc/base/position';
import { renderError } from '../../render.ts';
import { writeLevelIn } from '../../routing/levels.ts';
import { redisNodeId } from '../admin-ring.ts';
import type { AdminContainerCommand, AdminCommandRow, AdminSubcommand } from '../admin-server.ts';
import { advertisedStandaloneAddress, standaloneTlsPort, withTlsPortsIfClientUsesTls } from './client-addresses.ts';
import {
  clusterInfoFields,
  clusterInfoText,
  clusterNodesText,
  shardNodeReply,
  shardsReply,
  slotsReply,
  STANDALONE_CLUSTER_INFO,
} from './cluster-view.ts';
import { clusterCountkeysinslot, clusterGetkeysinslot } from './slot-keys.ts';

const DISABLED = 'ERR This instance has cluster support disabled';

const slots: AdminSubcommand = {
  tips: ['nondeterministic_output'],
  summary: 'Returns the ranges of slots with their nodes.',
  complexity: 'O(N)',
  run(call): void {
    const { host, port } = advertisedStandaloneAddress(call);
    call.reply.value([[0, 16383, [host, port, call.server.runId, {}]]]);
  },
  onRing(call, _ring, host) {
    return Promise.resolve(slotsReply(withTlsPortsIfClientUsesTls(call, host), call.db, call.session));
  },
};

export const cluster: AdminContainerCommand = {
  name: 'cluster',
  since: '3.0.0',
  summary: 'Describes the ring in the format that Redis Cluster clients expect.',
  helpSince: '5.0.0',
  shared: { flags: ['stale'] },
  subcommands: unlessDisabled({
    countkeysinslot: clusterCountkeysinslot,
    getkeysinslot: clusterGetkeysinslot,
    info: {
      tips: ['nondeterministic_output'],
      summary: 'Returns the state of the cluster.',
      run(call): void {
        // Some tools take a successful reply as proof of a cluster, and look for other members. But the cluster client
        // of ioredis does not connect without one, so the operator chooses.
        if (call.server.expectsClusterClients) call.reply.verbatim(clusterInfoText(STANDALONE_CLUSTER_INFO));
        else call.reply.error(DISABLED);
      },
      onRing(call, _ring, host) {
        const lines = clusterInfoText(clusterInfoFields(host, call.db, writeLevelIn(call, call.db)));
        return Promise.resolve((reply) => reply.verbatim(lines));
      },
    },
    keyslot: {
      summary: 'Returns the slot of a key.',
      complexity: 'O(N)',
      syntax: 'key',
      run(call): void {
        const { args, reply } = call;
        reply.integer(slotOf(ringPositionOf(args.bytes, args.starts[2] as number, args.ends[2] as number)));
      },
    },
    myid: {
      summary: 'Returns the ID of this node; on a standalone node it changes with every restart.',
      run(call): void {
        call.reply.text(call.server.runId);
      },
      onRing(_session, ring) {
        const id = redisNodeId(ring, ring.nameOf(ring.actor));
        return Promise.resolve((reply) => reply.text(id));
      },
    },
    nodes: {
      tips: ['nondeterministic_output'],
      summary: 'Lists the nodes, one per line.',
      complexity: 'O(N)',
      run(call): void {
        const { host, port } = advertisedStandaloneAddress(call);
        const { runId } = call.server;
        call.reply.verbatim(`${runId} ${host}:${port}@${port} myself,master - 0 0 1 connected 0-16383\n`);
      },
      onRing(call, _ring, host) {
        const lines = clusterNodesText(withTlsPortsIfClientUsesTls(call, host), call.db);
        return Promise.resolve((reply) => reply.verbatim(lines));
      },
    },
    shards: {
      tips: ['nondeterministic_output'],
      since: '7.0.0',
      summary: 'Returns the shards with their slots and nodes.',
      complexity: 'O(N)',
      run(call): void {
        const { host, port } = advertisedStandaloneAddress(call);
        const node = shardNodeReply(
          [host, port, call.server.runId],
          'master',
          'online',
          standaloneTlsPort(call.server),
        );
        call.reply.value([{ slots: [0, 16383], nodes: [node] }]);
      },
      onRing(call, _ring, host) {
        return Promise.resolve(shardsReply(withTlsPortsIfClientUsesTls(call, host), call.db));
      },
    },
    slots,
  }),
};

/** Torc's own client and `torc import` use this command to find the leaders if CLUSTER is disabled. */
export const torcSlots: AdminCommandRow = {
  ...slots,
  name: 'torc.slots',
  isInternal: true,
  flags: ['stale', 'no_multi'],
  since: '0.3.0',
  summary: 'Like CLUSTER SLOTS, but also works with `--cluster-enabled no`.',
};

/** Makes the subcommands fail with `--cluster-enabled no`, as they do on a Redis server without cluster support. */
function unlessDisabled(subcommands: Record<string, AdminSubcommand>): Record<string, AdminSubcommand> {
  const guarded = ({ begin, onRing, run, ...declared }: AdminSubcommand): AdminSubcommand => ({
    ...declared,
    run: (call) => (call.server.clusterEnabled ? run(call) : call.reply.error(DISABLED)),
    ...(begin && { begin: (call) => (call.server.clusterEnabled ? begin(call) : undefined) }),
    ...(onRing && {
      onRing: (call, ...rest) =>
        call.server.clusterEnabled ? onRing(call, ...rest) : Promise.resolve(renderError(DISABLED)),
    }),
  });
  return Object.fromEntries(Object.entries(subcommands).map(([name, one]) => [name, guarded(one)]));
}
