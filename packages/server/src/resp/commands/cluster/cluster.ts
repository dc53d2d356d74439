/** CLUSTER: where keys live, in the words of Redis Cluster. A lone node has all slots. */
import { positionOf, slotOf } from '@torc/base/position';
import { infoText, nodesText, shardsReply, slotsReply, shardNode } from '../../ring/cluster-view.ts';
import { redisNodeId } from '../../ring/ring-host.ts';
import type { Row, Container } from '../../table/row.ts';
import { clusterCountkeysinslot, clusterGetkeysinslot } from './slot-keys.ts';

/** CLUSTER INFO: of a ring; a node that is alone is none, and says so as Redis does. */
const clusterInfo: Row = {
  name: 'cluster|info',
  arity: 2,
  flags: ['stale'],
  tips: ['nondeterministic_output'],
  since: '3.0.0',
  summary: 'Answers figures of the cluster.',
  run(session): void {
    // Tools take a node for a member of a cluster by this, and look for the others. Clients ask CLUSTER SLOTS.
    session.reply.error('ERR This instance has cluster support disabled');
  },
  onRing(session, _ring, host) {
    const lines = infoText(host, session.db);
    return Promise.resolve((reply) => reply.verbatim(lines));
  },
};

const clusterKeyslot: Row = {
  name: 'cluster|keyslot',
  arity: 3,
  flags: ['stale'],
  since: '3.0.0',
  summary: 'Answers the slot of a key.',
  complexity: 'O(N)',
  syntax: 'key',
  run(session): void {
    const { args, reply } = session;
    reply.integer(slotOf(positionOf(args.bytes, args.starts[2] as number, args.ends[2] as number)));
  },
};

const clusterMyid: Row = {
  name: 'cluster|myid',
  arity: 2,
  flags: ['stale'],
  since: '3.0.0',
  summary: 'Answers the name of this node; alone, another one after each start.',
  run(session): void {
    session.reply.text(session.info.runId);
  },
  onRing(_session, ring) {
    const id = redisNodeId(ring, ring.nameOf(ring.actor));
    return Promise.resolve((reply) => reply.text(id));
  },
};

const clusterNodes: Row = {
  name: 'cluster|nodes',
  arity: 2,
  flags: ['stale'],
  tips: ['nondeterministic_output'],
  since: '3.0.0',
  summary: 'Answers the nodes, a line each.',
  complexity: 'O(N)',
  run(session): void {
    const { host, port, runId } = session.info;
    session.reply.verbatim(`${runId} ${host}:${port}@${port} myself,master - 0 0 1 connected 0-16383\n`);
  },
  onRing(session, _ring, host) {
    const lines = nodesText(host, session.db);
    return Promise.resolve((reply) => reply.verbatim(lines));
  },
};

const clusterShards: Row = {
  name: 'cluster|shards',
  arity: 2,
  flags: ['stale'],
  tips: ['nondeterministic_output'],
  since: '7.0.0',
  summary: 'Answers which nodes have which slots.',
  complexity: 'O(N)',
  run({ info, reply }): void {
    const node = shardNode([info.host, info.port, info.runId], 'master', 'online');
    reply.value([{ slots: [0, 16383], nodes: [node] }]);
  },
  onRing(session, _ring, host) {
    return Promise.resolve(shardsReply(host, session.db));
  },
};

const clusterSlots: Row = {
  name: 'cluster|slots',
  arity: 2,
  flags: ['stale'],
  tips: ['nondeterministic_output'],
  since: '3.0.0',
  summary: 'Answers which node has which slots.',
  complexity: 'O(N)',
  run({ info, reply }): void {
    reply.value([[0, 16383, [info.host, info.port, info.runId, {}]]]);
  },
  onRing(session, _ring, host) {
    return Promise.resolve(slotsReply(host, session.db, session.libraryName));
  },
};

export const cluster: Container = {
  name: 'cluster',
  arity: -2,
  since: '3.0.0',
  summary: 'Tells where keys live, in the words of Redis Cluster.',
  helpSince: '5.0.0',
  subcommands: [
    clusterCountkeysinslot,
    clusterGetkeysinslot,

    clusterInfo,
    clusterKeyslot,
    clusterMyid,
    clusterNodes,
    clusterShards,
    clusterSlots,
  ],
};
