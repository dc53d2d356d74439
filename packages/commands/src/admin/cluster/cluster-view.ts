/**
 * Describes key placement in Redis Cluster terms: the replies of CLUSTER SLOTS, SHARDS, NODES and INFO in a ring.
 * `led-slots.ts` chooses the masters.
 */
import { isIpAddress } from '@torc/base/address';
import { type Level, mayRunWithoutLeader } from '@torc/base/consistency-level';
import { SLOT_COUNT } from '@torc/base/position';
import type { SlotRange } from '@torc/control/ring-api';
import type { ReplyValue } from '@torc/wire/resp/reply-buffer';
import type { ReplyRenderer } from '../../render.ts';
import { servedSlots, slotRangesOf } from '../../routing/slot-map.ts';
import type { Session } from '../../session.ts';
import { redisNodeId, type AdminRingAccess } from '../admin-ring.ts';
import { isNodeRedisClientSession } from './client-addresses.ts';

/**
 * Builds the reply of CLUSTER SLOTS. The format cannot mark a node as down, so down replicas are omitted, as in Redis.
 *
 * For node-redis, the reply lists no replicas at all. Each Torc node is the master of some slots and a replica of
 * others. With `useReplicas`, node-redis 6 and later reconnects whenever it sees a node in a different role, so it
 * would never finish connecting.
 */
export function slotsReply(host: AdminRingAccess, db: number, session: Session): ReplyRenderer {
  const live = slotRangesOf(host, db).map((range) => ({
    ...range,
    replicas: range.replicas.filter((actor, at) => at === 0 || !host.ring.isDown(actor)),
  }));
  const ranges = host.keyScope === 'node' ? withMastersFirst(live) : live;
  const maxNodes = isNodeRedisClientSession(session) ? 1 : Infinity;
  return (reply) => {
    // A node's id is a hash, which is too slow to compute for every range.
    const nodes = new Map(host.ring.members.map(({ actor }) => [actor, slotNodeReply(host, actor)]));
    const nodeOf = (actor: number): ReplyValue => nodes.get(actor) ?? slotNodeReply(host, actor);
    reply.array(ranges.length);
    for (const { from, to, replicas } of ranges) {
      reply.value([from, to, ...replicas.slice(0, maxNodes).map(nodeOf)]);
    }
  };
}

/** The zone field has the same position and name in the reply as in Valkey 9.1. */
function slotNodeReply(host: AdminRingAccess, actor: number): ReplyValue {
  const zone = host.ring.zoneOf(actor);
  return [...addressOf(host, actor), zone === undefined ? [] : { 'availability-zone': zone }];
}

/**
 * Works around redis-py, which takes a node's role from the first slot range that lists the node, and runs SCAN only on
 * masters. A node that is the master of a later range is therefore removed from the replica lists of the ranges before
 * it. This is not needed with `--key-scope ring`, where a single master returns all keys.
 */
function withMastersFirst(ranges: readonly SlotRange[]): readonly SlotRange[] {
  const unnamed = new Set(ranges.map(({ replicas }) => replicas[0]));
  return ranges.map((range) => {
    unnamed.delete(range.replicas[0]);
    return { ...range, replicas: range.replicas.filter((actor) => !unnamed.has(actor)) };
  });
}

/**
 * Builds the reply of CLUSTER SHARDS. Slots that have the same replicas in the same order are reported as one shard.
 */
export function shardsReply(host: AdminRingAccess, db: number): ReplyRenderer {
  const byReplicas = new Map<string, SlotRange[]>();
  for (const range of slotRangesOf(host, db)) {
    const key = range.replicas.join();
    byReplicas.set(key, [...(byReplicas.get(key) ?? []), range]);
  }
  return (reply) => {
    reply.array(byReplicas.size);
    for (const shard of byReplicas.values()) {
      const nodes = (shard[0]?.replicas ?? []).map((actor, at) =>
        shardNodeReply(
          addressOf(host, actor),
          at === 0 ? 'master' : 'replica',
          host.ring.isDown(actor) ? 'fail' : 'online',
          host.placeOf(host.ring.nameOf(actor))?.tlsPort,
        ),
      );
      reply.value({ slots: shard.flatMap(({ from, to }) => [from, to]), nodes });
    }
  };
}

type Address = readonly [ip: string, port: number, id: string];

function addressOf(host: AdminRingAccess, actor: number): Address {
  const node = host.ring.nameOf(actor);
  const place = host.placeOf(node);
  return [place?.host ?? '', place?.respPort ?? 0, redisNodeId(host.ring, node)];
}

/** As in Redis, `tls-port` and `hostname` are present only for a node that has them. */
export function shardNodeReply([ip, port, id]: Address, role: string, health: string, tlsPort?: number): ReplyValue {
  const tls = tlsPort === undefined ? {} : { 'tls-port': tlsPort };
  const name = ip === '' || isIpAddress(ip) ? {} : { hostname: ip };
  return { id, port, ...tls, ip, endpoint: ip, ...name, role, 'replication-offset': 0, health };
}

/**
 * The reply of CLUSTER NODES. A node is the master of the slots for which it is the first replica. A node without such
 * slots is shown as a replica of the master with which it shares the most slots.
 */
export function clusterNodesText(host: AdminRingAccess, db: number): string {
  const { ring } = host;
  const ranges = slotRangesOf(host, db);
  const lines = ring.members.map(({ actor, id }) => {
    const place = host.placeOf(id);
    const master = masterOf(ranges, actor);
    const role = master === undefined ? 'master' : 'slave';
    const flags = [...(actor === ring.actor ? ['myself'] : []), role, ...(ring.isDown(actor) ? ['fail'] : [])];
    const masterId = master === undefined ? '-' : redisNodeId(ring, ring.nameOf(master));
    const mine = ranges.filter(({ replicas }) => replicas[0] === actor);
    const slotTexts = mine.map(({ from, to }) => (from === to ? `${from}` : `${from}-${to}`));
    const address = `${place?.host ?? ''}:${place?.respPort ?? 0}@${place?.peerPort ?? 0}`;
    const state = ring.isDown(actor) ? 'disconnected' : 'connected';
    return [redisNodeId(ring, id), address, flags.join(), masterId, 0, 0, ring.epoch, state, ...slotTexts].join(' ');
  });
  return `${lines.join('\n')}\n`;
}

/**
 * Chooses the master to report for node `actor` in CLUSTER NODES: the master of the largest number of slots that the
 * node replicates. Returns `undefined` if the node is itself the master of any slot.
 */
function masterOf(ranges: readonly SlotRange[], actor: number): number | undefined {
  const slots = new Map<number, number>();
  for (const { from, replicas, to } of ranges) {
    const [first] = replicas;
    if (first === actor) return undefined;
    if (first !== undefined && replicas.includes(actor)) slots.set(first, (slots.get(first) ?? 0) + to - from + 1);
  }
  return [...slots].toSorted(([, a], [, b]) => b - a)[0]?.[0];
}

type ClusterInfoFields = Readonly<Record<string, string | number>>;

export const STANDALONE_CLUSTER_INFO: ClusterInfoFields = {
  cluster_enabled: 1,
  cluster_state: 'ok',
  cluster_slots_assigned: SLOT_COUNT,
  cluster_slots_ok: SLOT_COUNT,
  cluster_slots_pfail: 0,
  cluster_slots_fail: 0,
  cluster_known_nodes: 1,
  cluster_size: 1,
  cluster_current_epoch: 1,
  cluster_my_epoch: 1,
};

/**
 * The cluster fields of CLUSTER INFO and INFO. A slot is `fail` while no majority of its replicas is up, and `pfail`
 * during an election. As in Redis, `cluster_size` counts the masters that have slots. `level` is the client's write
 * level.
 */
export function clusterInfoFields(host: AdminRingAccess, db: number, level: Level): ClusterInfoFields {
  const { ring } = host;
  const slots = ring.slots(db);
  const up = ring.members.filter(({ actor }) => !ring.isDown(actor)).length;
  const assigned = slotCountOf(slots);
  const failed = slotCountOf(
    slots.filter(({ replicas }) => 2 * replicas.filter((actor) => !ring.isDown(actor)).length <= replicas.length),
  );
  const served = servedSlots(host, db);
  // The ioredis client does not connect while `cluster_state` is `fail`. Report `ok` as long as commands work on all
  // slots, be it after an election or without a majority.
  const isCovered = slots.every(({ replicas }) => replicas.some((actor) => !ring.isDown(actor)));
  const isOk = served === SLOT_COUNT || (isCovered && (failed === 0 || mayRunWithoutLeader(level)));
  return {
    cluster_enabled: 1,
    cluster_state: isOk ? 'ok' : 'fail',
    cluster_slots_assigned: assigned,
    cluster_slots_ok: served,
    cluster_slots_pfail: assigned - served - failed,
    cluster_slots_fail: failed,
    cluster_known_nodes: ring.members.length,
    cluster_size: new Set(slotRangesOf(host, db).map(({ replicas }) => replicas[0])).size,
    cluster_current_epoch: ring.epoch,
    cluster_my_epoch: ring.epoch,
    torc_nodes_up: up,
    torc_cluster_id: ring.clusterId,
  };
}

function slotCountOf(ranges: readonly SlotRange[]): number {
  return ranges.reduce((sum, { from, to }) => sum + to - from + 1, 0);
}

export function clusterInfoText(fields: ClusterInfoFields): string {
  return Object.entries(fields)
    .map(([name, value]) => `${name}:${value}\r\n`)
    .join('');
}
