/** The layout of each kind of message after the common header. See `docs/internals/protocols/peer-messages.md`. */
import { type NodeDatabaseStats, SHARDING_LAYOUT_SWITCH_STEPS } from './database-messages.ts';
import { FEED_ACTIONS, type FeedPlace, type FeedTotals } from './feed-messages.ts';
import type { RingPositionRange } from './listing-messages.ts';
import type { ShardSize, SizesMessage } from './eviction-messages.ts';
import {
  blob,
  validatedField,
  asciiIdentifier,
  type FieldCodec,
  booleanField,
  boundedCountField,
  list,
  oneOf,
  optional,
  struct,
  text,
  trailing,
  u16,
  u32,
  u53,
} from './fields.ts';
import type { CheckedWrite, LogProgress, MemberBoot } from './disk-messages.ts';
import type { LoadMetricsReply, AssignLeadersMessage } from './load-messages.ts';
import {
  PEER_REFUSAL_CODES,
  type PeerMessage,
  type PartitionReplicaReference,
  type NodeBootCountAndBootId,
  DIVERSION_STEPS,
} from './messages.ts';
import { type ReplicaPlacementVersion, DISK_SPACE_LEVELS, type PartitionReplicaStatus } from './move-messages.ts';
import { TOPIC_KINDS } from './pubsub-messages.ts';
import { SCRIPT_SUBCOMMANDS } from './script-messages.ts';
import { MEMBER_FITNESSES } from './sentinel-messages.ts';
import { type ConfirmedLeadership, STREAM_RESET_REASONS } from './tracking-messages.ts';
import { type PeerRoute, TUNNEL_FRAME_TYPES } from './tunnel-messages.ts';
import type { BlockingWaitRefusedByNonLeader, BlockingWaitRequest } from './wait-messages.ts';
import type { KeyDigestsReply, RangeDigestsReply, MerkleNodesReply, MerkleTreeScope } from './merkle-messages.ts';

type Kind = PeerMessage['kind'];
type Body<K extends Kind> = Omit<Extract<PeerMessage, { kind: K }>, 'kind' | 'stamp'>;

const request = { id: u32, remainingMs: u32 };
const reply = { id: u32 };
const key = blob('keyBytes');
const document = blob('documentBytes');
const heartbeat = { epoch: u53, boot: u53, lagMs: u32, nowMs: u53 };
const start = { boot: u53, bootId: u32 };
const otherStart = optional(struct<NodeBootCountAndBootId>(start));
const boots = list(struct<NodeBootCountAndBootId>(start), 'pageEntries');
const memberBoots = list(struct<MemberBoot>({ actor: u32, bootId: u32 }), 'pageEntries');
const logProgress = { bootId: u32, connection: u53, frame: u53 };
const checkedWrites = list(
  struct<CheckedWrite>({ key: blob('engineKeyBytes'), actor: u32, dotStamp: u53, isValue: booleanField }),
  'pageEntries',
);
const change = oneOf(['rebuilding', 'filled', 'forked'] as const, 'replica change');
const replicas = list(
  struct<PartitionReplicaReference>({ placementClass: asciiIdentifier, partition: u16, placement: u32 }),
  'replicas',
);
const fitness = oneOf(MEMBER_FITNESSES, 'fitness');
const masterReport = { bootId: u32, sequence: u53, epoch: u53, master: u53, fitness, vote: u53 };
const limit = boundedCountField(u16, 'pageEntries');
const ranges = validatedField(
  list(struct<RingPositionRange>({ from: u32, to: u32 }), 'pageEntries'),
  (all) => all.length > 0 && all.every(({ from, to }, at) => from <= to && from > (all[at - 1]?.to ?? -1)),
  'invalid peer message: the list of hash ranges is empty or out of order',
);
const positions = { ...request, bucket: u16, fromAnyReplica: booleanField, ranges };
const feedPlaces = list(struct<FeedPlace>({ group: u16, number: u53, check: u32 }), 'pageEntries');
const feedShare = {
  logs: u16,
  totals: struct<FeedTotals>({ runningLogs: u16, ids: u32, keepSeconds: u32, sizeBytes: u53, oldestMs: u53 }),
  isOvertaken: booleanField,
  isCurrent: booleanField,
  places: feedPlaces,
  changes: document,
  foundChecks: trailing(u32),
  lagSeconds: trailing(u32),
};
/** An exclusive bound is one byte longer than its key. */
const nameBound = blob('engineKeyBytes');
const term = struct<MerkleTreeScope['term']>({ placement: u53, count: u53, node: u53 });
const subject = {
  partition: u32,
  term,
  isCaughtUp: booleanField,
  isUrgent: booleanField,
  horizon: u53,
  key0: u32,
  key1: u32,
};
const stored = list(struct<NodeDatabaseStats>({ db: u16, keys: u53, pages: u53, bytes: u53 }), 'pageEntries');
const pools = list(struct<SizesMessage['pools'][0]>({ db: u16, coldness: u53 }), 'pageEntries');
const shards = list(
  struct<ShardSize>({ db: u16, bits: u16, index: u16, bytes: u53, isKnown: booleanField }),
  'switchedPartitions',
);
const nodeNumbers = list(u32, 'openedNodes');
const treeNodes = list(struct<MerkleNodesReply['nodes'][0]>({ node: u32, low: u32, high: u32 }), 'pageEntries');
const digests = list(
  struct<KeyDigestsReply['digests'][0]>({ key: blob('engineKeyBytes'), low: u32, high: u32 }),
  'pageEntries',
);
const bounds = list(blob('engineKeyBytes'), 'pageEntries');
const rangeDigests = list(struct<RangeDigestsReply['digests'][0]>({ low: u32, high: u32 }), 'pageEntries');
const served = list(
  struct<PartitionReplicaStatus>({ partition: u32, placement: u32, caughtUp: list(u32, 'replicas') }),
  'replicas',
);
const actors = list(u32, 'replicas');
const routes = list(struct<PeerRoute>({ target: u32, via: actors }), 'replicas');
const waitIds = list(u53, 'pageEntries');
const waits = list(struct<BlockingWaitRequest>({ wait: u53, since: u53, body: document }), 'pageEntries');
const refusedWaits = list(struct<BlockingWaitRefusedByNonLeader>({ wait: u53, leader: u53 }), 'pageEntries');
const leaderships = list(struct<ConfirmedLeadership>({ partition: u32, ageMs: u32 }), 'switchedPartitions');
const load = {
  epoch: u53,
  commandsPerSecond: u32,
  busyPermille: u32,
  p99Us: u32,
  dataBytes: u53,
  freeBytes: u53,
  leads: u32,
  lagging: u32,
  refusesSteering: booleanField,
  canAutoscale: booleanField,
  partitions: list(struct<LoadMetricsReply['partitions'][0]>({ partition: u32, heat: u32 }), 'replicas'),
};
const steered = list(struct<AssignLeadersMessage['leaders'][0]>({ partition: u32, node: u32 }), 'replicas');
const reached = list(struct<ReplicaPlacementVersion>({ partition: u32, placement: u32 }), 'replicas');

/**
 * Returns a hand-written codec for the `refused` message. In this message, the `text` field lies between the optional
 * topology and the flag that says whether the topology is present. The generic `struct` codec cannot express that
 * layout, because it always puts an optional field directly after its presence flag.
 */
function refusal(): FieldCodec<Body<'refused'>> {
  type Head = Omit<Body<'refused'>, 'topology'> & { readonly hasTopology: boolean };
  const head = struct<Head>({
    ...reply,
    code: oneOf(PEER_REFUSAL_CODES, 'refusal code', 2),
    hasTopology: booleanField,
    text,
  });
  return {
    bytes: ({ topology, ...rest }) =>
      head.bytes({ ...rest, hasTopology: false }) + (topology === undefined ? 0 : document.bytes(topology)),
    write(writer, { topology, ...rest }) {
      head.write(writer, { ...rest, hasTopology: topology !== undefined });
      if (topology !== undefined) document.write(writer, topology);
    },
    read(reader) {
      const { hasTopology, ...rest } = head.read(reader);
      return hasTopology ? { ...rest, topology: document.read(reader) } : rest;
    },
  };
}

const payload = blob('messageBytes');

/**
 * The layout of a message whose only field is the blob `body`. Such messages carry every replicated write and forwarded
 * command, so `codec.ts` treats the blob's length as a part of the header, and needs no reader or writer for them.
 */
export const OPAQUE_BODY = 'opaque-body';

type Layout<K extends Kind> = K extends 'lead' | 'run' | 'gossip' ? typeof OPAQUE_BODY : FieldCodec<Body<K>>;

/**
 * Maps each message kind to its numeric code on the wire and its field layout. The codes 1 to 4, 6, 7 and 11 to 13 were
 * used by earlier releases and must not be reused.
 */
export const MESSAGE_LAYOUTS: { readonly [K in Kind]: readonly [number: number, fields: Layout<K>] } = {
  refused: [5, refusal()],
  'want-topology': [8, struct({ epoch: u53 })],
  topology: [9, struct({ document })],
  beat: [10, struct(heartbeat)],
  'beat-answer': [27, struct({ ...heartbeat, isProgress: booleanField })],
  divert: [29, struct({ step: oneOf(DIVERSION_STEPS, 'diversion step'), side: u53, move: u53 })],
  greet: [14, struct({ ...request, ...start, after: otherStart })],
  greeted: [15, struct({ ...reply, epoch: u53, knows: otherStart })],
  progress: [230, struct(logProgress)],
  'ask-history': [231, struct({ ...request, boots })],
  history: [
    232,
    struct({
      ...reply,
      boots,
      horizon: u53,
      wallMs: u53,
      epoch: u53,
      topologyCrc: u32,
      progress: optional(struct<LogProgress>(logProgress)),
    }),
  ],
  'check-writes': [233, struct({ ...request, writes: checkedWrites, mayBeFollower: booleanField })],
  'writes-checked': [234, struct({ ...reply, missing: list(u16, 'pageEntries'), boots: memberBoots })],
  'change-replicas': [16, struct({ ...request, change, replicas })],
  'replicas-changed': [17, struct({ ...reply, document })],
  lead: [18, OPAQUE_BODY],
  run: [19, OPAQUE_BODY],
  'list-keys': [20, struct({ ...request, bucket: u16, fromAnyReplica: booleanField, place: u32, limit, ranges })],
  'list-typed-keys': [
    150,
    struct({ ...request, bucket: u16, fromAnyReplica: booleanField, place: u32, limit, ranges, type: u16 }),
  ],
  'listed-keys': [21, struct({ ...reply, next: u53, keys: list(key, 'pageEntries') })],
  'list-names': [
    151,
    struct({
      ...positions,
      from: nameBound,
      to: optional(nameBound),
      isReverse: booleanField,
      indexWaitMs: optional(u16),
      limit,
      type: optional(u16),
    }),
  ],
  'listed-names': [152, struct({ ...reply, keys: list(key, 'pageEntries'), last: optional(key) })],
  'index-keys': [153, struct({ bucket: u16 })],
  'count-keys': [154, struct(positions)],
  'counted-keys': [155, struct({ ...reply, count: u53 })],
  'edit-feed': [
    156,
    struct({ ...positions, action: oneOf(FEED_ACTIONS, 'feed action'), keepSeconds: u32, beforeMs: trailing(u53) }),
  ],
  'feed-edited': [157, struct(reply)],
  'read-feed': [158, struct({ ...positions, after: optional(feedPlaces), prefix: key, maxKeys: u32, maxBytes: u32 })],
  'feed-share': [159, struct({ ...reply, ...feedShare })],
  'list-snapshot': [
    160,
    struct({
      ...positions,
      token: u53,
      pattern: key,
      inNameOrder: booleanField,
      awaitsIntents: booleanField,
      closes: booleanField,
    }),
  ],
  'listed-snapshot': [161, struct({ ...reply, isFirst: booleanField, next: u53, keys: list(key, 'pageEntries') })],
  'query-index': [162, struct({ ...positions, token: u53, task: blob('recordBytes') })],
  'index-answer': [163, struct({ ...reply, answer: blob('recordBytes') })],
  fetch: [22, struct({ ...request, bucket: u16, key })],
  fetched: [23, struct({ ...reply, record: optional(blob('recordBytes')) })],
  busy: [24, struct({ sequence: u53, durationMs: u32 })],
  gossip: [32, OPAQUE_BODY],
  'merge-users': [40, struct({ ...request, document })],
  'users-merged': [41, struct({ ...reply, document: optional(document) })],
  'build-tree': [50, struct({ ...request, ...subject })],
  'open-tree': [51, struct({ ...request, key0: u32, nodes: nodeNumbers })],
  'tree-nodes': [52, struct({ ...reply, nodes: treeNodes })],
  'digest-keys': [53, struct({ ...request, ...subject, leaves: nodeNumbers })],
  'key-digests': [54, struct({ ...reply, digests, isCut: booleanField })],
  'digest-ranges': [130, struct({ ...request, ...subject, bounds })],
  'range-digests': [131, struct({ ...reply, digests: rangeDigests })],
  'put-slice': [55, struct({ ...request, partition: u32, term, append: u53, bucket: u16, index: u32, slice: payload })],
  'slice-taken': [56, struct({ ...reply })],
  'ask-voter': [60, struct({ ...request, body: payload })],
  voted: [61, struct({ ...reply, body: payload })],
  'ask-load': [90, struct(request)],
  load: [91, struct({ ...reply, ...load })],
  steer: [92, struct({ leaders: steered })],
  'ask-report': [93, struct({ ...request, isDetailed: booleanField })],
  report: [94, struct({ ...reply, document })],
  'query-clients': [95, struct({ ...request, document })],
  'ask-time': [100, struct(request)],
  time: [101, struct({ ...reply, wallMs: u53 })],
  publish: [110, struct({ bootId: u32, sequence: u53, body: payload })],
  'ask-subscribers': [
    111,
    struct({ ...request, of: oneOf(TOPIC_KINDS, 'topic kind'), pattern: optional(payload), names: optional(payload) }),
  ],
  subscribers: [112, struct({ ...reply, body: payload })],
  'set-events': [113, struct({ ...request, classes: u32, version: u53 })],
  'events-set': [114, struct(reply)],
  'manage-scripts': [120, struct({ ...request, action: oneOf(SCRIPT_SUBCOMMANDS, 'script action'), source: document })],
  'scripts-managed': [121, struct({ ...reply, hasKilled: booleanField })],
  'merge-functions': [122, struct({ ...request, document })],
  'functions-merged': [123, struct({ ...reply, document: optional(document) })],
  wait: [140, struct({ bootId: u32, waits, ended: waitIds })],
  wake: [141, struct({ woken: waitIds, refused: refusedWaits })],
  'subscribe-keys': [170, struct({ bootId: u32, sentMs: u53 })],
  'changed-keys': [171, struct({ reset: optional(oneOf(STREAM_RESET_REASONS, 'reset reason')), body: payload })],
  leaderships: [172, struct({ sentMs: u53, epoch: u53, led: leaderships })],
  'report-master': [180, struct({ ...request, ...masterReport })],
  'master-reported': [181, struct({ ...reply, ...masterReport })],
  'note-sentinel-clients': [182, struct({ ...request, knowReplicas: booleanField })],
  'sentinel-clients-noted': [183, struct(reply)],
  'ask-routes': [200, struct({ ...request, targets: actors })],
  routes: [201, struct({ ...reply, routes })],
  'open-tunnel': [202, struct({ tunnel: u32, path: actors, hello: document })],
  tunnel: [203, struct({ type: oneOf(TUNNEL_FRAME_TYPES, 'frame type'), count: u32, body: payload })],
  survey: [70, struct({ ...request, partitions: list(u32, 'replicas') })],
  surveyed: [71, struct({ ...reply, room: oneOf(DISK_SPACE_LEVELS, 'room'), hasOldCopies: booleanField, served })],
  'take-stock': [72, struct({ ...request, partitions: list(u32, 'replicas') })],
  stock: [73, struct({ ...reply, storedBytes: u53, freeBytes: u53, drainedFor: u32, reached })],
  'merge-uses': [124, struct({ ...request, document })],
  'uses-merged': [125, struct({ ...reply, document: optional(document) })],
  'merge-eviction': [126, struct({ ...request, document })],
  'eviction-merged': [127, struct({ ...reply, document: optional(document) })],
  sizes: [128, struct({ diskLimitBytes: u53, pools, shards })],
  'merge-levels': [134, struct({ ...request, document })],
  'levels-merged': [135, struct({ ...reply, document: optional(document) })],
  'ask-min-replicas': [136, struct(request)],
  'min-replicas': [137, struct({ ...reply, count: u16 })],
  'merge-indexes': [138, struct({ ...request, document })],
  'indexes-merged': [139, struct({ ...reply, document: optional(document) })],
  'ask-databases': [74, struct(request)],
  databases: [75, struct({ ...reply, epoch: u53, hints: u53, hasStagedCopy: booleanField, storeId: u53, stored })],
  'prepare-switch': [
    76,
    struct({
      ...request,
      step: oneOf(SHARDING_LAYOUT_SWITCH_STEPS, 'step'),
      epoch: u53,
      db: u16,
      to: asciiIdentifier,
    }),
  ],
  'switch-prepared': [77, struct({ ...reply, obstacle: text, led: list(u32, 'switchedPartitions') })],
};
