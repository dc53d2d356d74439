/**
 * Generators of every kind of peer message, for property tests. Byte fields are small, and numbers favour boundary
 * values.
 */
import { PEER_REFUSAL_CODES, type PeerMessage } from '@torc/wire/peer/messages';
import { TOPIC_KINDS } from '@torc/wire/peer/pubsub-messages';
import { MEMBER_FITNESSES } from '../../src/peer/sentinel-messages.ts';
import { STREAM_RESET_REASONS } from '@torc/wire/peer/tracking-messages';
import { SCRIPT_SUBCOMMANDS } from '@torc/wire/peer/script-messages';
import { TUNNEL_FRAME_TYPES } from '@torc/wire/peer/tunnel-messages';
import * as fc from 'fast-check';
import { FEED_ACTIONS } from '../../src/peer/feed-messages.ts';

const upTo = (largest: number): fc.Arbitrary<number> =>
  fc.oneof(fc.integer({ min: 0, max: largest }), fc.constantFrom(0, 1, largest - 1, largest));

const u16 = upTo(0xffff);
const u32 = upTo(0xffffffff);
const u53 = upTo(Number.MAX_SAFE_INTEGER);

const bytes = fc.uint8Array({ maxLength: 12 });

const printable = (minLength: number, maxLength: number): fc.Arbitrary<string> =>
  fc
    .array(fc.integer({ min: 0x20, max: 0x7e }), { minLength, maxLength })
    .map((units) => String.fromCharCode(...units));

const text = fc.oneof(printable(0, 20), fc.constant('x'.repeat(512)));
const code = fc.oneof(printable(1, 20), fc.constant('c'.repeat(64)));

/** Generates plain objects, like the decoder's, with all required fields and any subset of the optional ones. */
function fields<R, O = unknown>(
  required: { [K in keyof R]: fc.Arbitrary<R[K]> },
  optional?: { [K in keyof O]: fc.Arbitrary<O[K]> },
): fc.Arbitrary<R & Partial<O>> {
  const always = fc.record(required, { noNullPrototype: true });
  const sometimes = fc.record(optional ?? ({} as never), { requiredKeys: [], noNullPrototype: true });
  return fc.tuple(always, sometimes).map(([one, other]) => ({ ...one, ...other }) as R & Partial<O>);
}

const only = <K extends string>(word: K): fc.Arbitrary<K> => fc.constant(word);

const request = { stamp: u53, id: u32, remainingMs: u32 };
const fitness = fc.constantFrom(...MEMBER_FITNESSES);
const masterReport = { bootId: u32, sequence: u53, epoch: u53, master: u53, fitness, vote: u53 };
const reply = { stamp: u53, id: u32 };
const start = { boot: u53, bootId: u32 };
const ranges = fc
  .uniqueArray(u32, { minLength: 1, maxLength: 5 })
  .map((starts) =>
    starts.toSorted((a, b) => a - b).map((from, at, all) => ({ from, to: (all[at + 1] ?? from + 1) - 1 })),
  );

const feedPlaces = fc.array(fields({ group: u16, number: u53, check: u32 }), { maxLength: 3 });
const positions = { ...request, bucket: u16, fromAnyReplica: fc.boolean(), ranges };

const subject = {
  partition: u32,
  term: fields({ placement: u53, count: u53, node: u53 }),
  isCaughtUp: fc.boolean(),
  isUrgent: fc.boolean(),
  horizon: u53,
  key0: u32,
  key1: u32,
};
const few = <T>(item: fc.Arbitrary<T>): fc.Arbitrary<T[]> => fc.array(item, { maxLength: 5 });

export const MESSAGES: { readonly [K in PeerMessage['kind']]: fc.Arbitrary<PeerMessage> } = {
  fetch: fields({ kind: only('fetch'), ...request, bucket: u16, key: bytes }),
  fetched: fields({ kind: only('fetched'), ...reply }, { record: bytes }),
  refused: fields(
    { kind: only('refused'), ...reply, code: fc.constantFrom(...PEER_REFUSAL_CODES), text },
    { topology: bytes },
  ),
  'want-topology': fields({ kind: only('want-topology'), stamp: u53, epoch: u53 }),
  topology: fields({ kind: only('topology'), stamp: u53, document: bytes }),
  beat: fields({ kind: only('beat'), stamp: u53, epoch: u53, boot: u53, lagMs: u32, nowMs: u53 }),
  'beat-answer': fields({
    kind: only('beat-answer'),
    stamp: u53,
    epoch: u53,
    boot: u53,
    lagMs: u32,
    nowMs: u53,
    isProgress: fc.boolean(),
  }),
  divert: fields({
    kind: only('divert'),
    stamp: u53,
    step: fc.constantFrom('probe', 'leave', 'return'),
    side: u53,
    move: u53,
  }),
  busy: fields({ kind: only('busy'), stamp: u53, sequence: u53, durationMs: u32 }),
  'list-keys': fields({
    kind: only('list-keys'),
    ...request,
    bucket: u16,
    fromAnyReplica: fc.boolean(),
    place: u32,
    limit: upTo(4096),
    ranges,
  }),
  'list-typed-keys': fields({
    kind: only('list-typed-keys'),
    ...request,
    bucket: u16,
    fromAnyReplica: fc.boolean(),
    place: u32,
    limit: upTo(4096),
    ranges,
    type: u16,
  }),
  'listed-keys': fields({ kind: only('listed-keys'), ...reply, next: u53, keys: fc.array(bytes, { maxLength: 5 }) }),
  'list-names': fields(
    {
      kind: only('list-names'),
      ...positions,
      from: bytes,
      isReverse: fc.boolean(),
      limit: upTo(4096),
    },
    { to: bytes, indexWaitMs: u16, type: u16 },
  ),
  'listed-names': fields(
    { kind: only('listed-names'), ...reply, keys: fc.array(bytes, { maxLength: 5 }) },
    { last: bytes },
  ),
  'index-keys': fields({ kind: only('index-keys'), stamp: u53, bucket: u16 }),
  'count-keys': fields({ kind: only('count-keys'), ...positions }),
  'counted-keys': fields({ kind: only('counted-keys'), ...reply, count: u53 }),
  'query-index': fields({ kind: only('query-index'), ...positions, token: u53, task: bytes }),
  'index-answer': fields({ kind: only('index-answer'), ...reply, answer: bytes }),
  'list-snapshot': fields({
    kind: only('list-snapshot'),
    ...positions,
    token: u53,
    pattern: bytes,
    inNameOrder: fc.boolean(),
    awaitsIntents: fc.boolean(),
    closes: fc.boolean(),
  }),
  'listed-snapshot': fields({
    kind: only('listed-snapshot'),
    ...reply,
    isFirst: fc.boolean(),
    next: u53,
    keys: fc.array(bytes, { maxLength: 5 }),
  }),
  'edit-feed': fields({
    kind: only('edit-feed'),
    ...positions,
    action: fc.constantFrom(...FEED_ACTIONS),
    keepSeconds: u32,
  }),
  'feed-edited': fields({ kind: only('feed-edited'), ...reply }),
  'read-feed': fields(
    { kind: only('read-feed'), ...positions, prefix: bytes, maxKeys: u32, maxBytes: u32 },
    { after: feedPlaces },
  ),
  'feed-share': fields(
    {
      kind: only('feed-share'),
      ...reply,
      logs: u16,
      totals: fields({ runningLogs: u16, ids: u32, keepSeconds: u32, sizeBytes: u53, oldestMs: u53 }),
      isOvertaken: fc.boolean(),
      isCurrent: fc.boolean(),
      places: feedPlaces,
      changes: bytes,
    },
    { foundChecks: u32, lagSeconds: u32 },
  ).filter((share) => 'foundChecks' in share || !('lagSeconds' in share)),
  greet: fields({ kind: only('greet'), ...request, ...start }, { after: fields(start) }),
  greeted: fields({ kind: only('greeted'), ...reply, epoch: u53 }, { knows: fields(start) }),
  'change-replicas': fields({
    kind: only('change-replicas'),
    ...request,
    change: fc.constantFrom('rebuilding' as const, 'filled' as const),
    replicas: fc.array(fields({ placementClass: code, partition: u16, placement: u32 }), { maxLength: 5 }),
  }),
  'replicas-changed': fields({ kind: only('replicas-changed'), ...reply, document: bytes }),
  'build-tree': fields({ kind: only('build-tree'), ...request, ...subject }),
  'open-tree': fields({ kind: only('open-tree'), ...request, key0: u32, nodes: few(u32) }),
  'tree-nodes': fields({ kind: only('tree-nodes'), ...reply, nodes: few(fields({ node: u32, low: u32, high: u32 })) }),
  'digest-keys': fields({ kind: only('digest-keys'), ...request, ...subject, leaves: few(u32) }),
  'key-digests': fields({
    kind: only('key-digests'),
    ...reply,
    digests: few(fields({ key: bytes, low: u32, high: u32 })),
    isCut: fc.boolean(),
  }),
  'digest-ranges': fields({ kind: only('digest-ranges'), ...request, ...subject, bounds: few(bytes) }),
  'range-digests': fields({ kind: only('range-digests'), ...reply, digests: few(fields({ low: u32, high: u32 })) }),
  'put-slice': fields({
    kind: only('put-slice'),
    ...request,
    partition: u32,
    term: subject.term,
    append: u53,
    bucket: u16,
    index: u32,
    slice: bytes,
  }),
  'slice-taken': fields({ kind: only('slice-taken'), ...reply }),
  'ask-voter': fields({ kind: only('ask-voter'), ...request, body: bytes }),
  voted: fields({ kind: only('voted'), ...reply, body: bytes }),
  survey: fields({ kind: only('survey'), ...request, partitions: few(u32) }),
  'take-stock': fields({ kind: only('take-stock'), ...request, partitions: few(u32) }),
  stock: fields({
    kind: only('stock'),
    ...reply,
    storedBytes: u53,
    freeBytes: u53,
    drainedFor: u32,
    reached: few(fields({ partition: u32, placement: u32 })),
  }),
  surveyed: fields({
    kind: only('surveyed'),
    ...reply,
    room: fc.constantFrom('enough' as const, 'little' as const, 'none' as const),
    hasOldCopies: fc.boolean(),
    served: few(fields({ partition: u32, placement: u32, caughtUp: few(u32) })),
  }),
  'ask-databases': fields({ kind: only('ask-databases'), ...request }),
  databases: fields({
    kind: only('databases'),
    ...reply,
    epoch: u53,
    hints: u53,
    hasStagedCopy: fc.boolean(),
    storeId: u53,
    stored: few(fields({ db: u16, keys: u53, pages: u53, bytes: u53 })),
  }),
  'prepare-switch': fields({
    kind: only('prepare-switch'),
    ...request,
    step: fc.constantFrom('check', 'drain', 'freeze', 'confirm'),
    epoch: u53,
    db: u16,
    to: fc.constantFrom('default', 'unsharded.staging'),
  }),
  'switch-prepared': fields({
    kind: only('switch-prepared'),
    ...reply,
    obstacle: fc.constantFrom('', 'is stopping'),
    led: few(u32),
  }),
  wait: fields({
    kind: only('wait'),
    stamp: u53,
    bootId: u32,
    waits: fc.array(fields({ wait: u53, since: u53, body: bytes }), { maxLength: 3 }),
    ended: fc.array(u53, { maxLength: 3 }),
  }),
  wake: fields({
    kind: only('wake'),
    stamp: u53,
    woken: fc.array(u53, { maxLength: 3 }),
    refused: fc.array(fields({ wait: u53, leader: u53 }), { maxLength: 3 }),
  }),
  'report-master': fields({ kind: only('report-master'), ...request, ...masterReport }),
  'master-reported': fields({ kind: only('master-reported'), ...reply, ...masterReport }),
  'ask-routes': fields({ kind: only('ask-routes'), ...request, targets: few(u32) }),
  routes: fields({ kind: only('routes'), ...reply, routes: few(fields({ target: u32, via: few(u32) })) }),
  'open-tunnel': fields({ kind: only('open-tunnel'), stamp: u53, tunnel: u32, path: few(u32), hello: bytes }),
  tunnel: fields({
    kind: only('tunnel'),
    stamp: u53,
    type: fc.constantFrom(...TUNNEL_FRAME_TYPES),
    count: u32,
    body: bytes,
  }),
  'note-sentinel-clients': fields({ kind: only('note-sentinel-clients'), ...request, knowReplicas: fc.boolean() }),
  'sentinel-clients-noted': fields({ kind: only('sentinel-clients-noted'), ...reply }),
  'subscribe-keys': fields({ kind: only('subscribe-keys'), stamp: u53, bootId: u32, sentMs: u53 }),
  'changed-keys': fields(
    { kind: only('changed-keys'), stamp: u53, body: bytes },
    { reset: fc.constantFrom(...STREAM_RESET_REASONS) },
  ),
  leaderships: fields({
    kind: only('leaderships'),
    stamp: u53,
    sentMs: u53,
    epoch: u53,
    led: fc.array(fields({ partition: u32, ageMs: u32 }), { maxLength: 3 }),
  }),
  publish: fields({ kind: only('publish'), stamp: u53, bootId: u32, sequence: u53, body: bytes }),
  'ask-subscribers': fields(
    { kind: only('ask-subscribers'), ...request, of: fc.constantFrom(...TOPIC_KINDS) },
    { pattern: bytes, names: bytes },
  ),
  subscribers: fields({ kind: only('subscribers'), ...reply, body: bytes }),
  'set-events': fields({ kind: only('set-events'), ...request, classes: u32, version: u53 }),
  'events-set': fields({ kind: only('events-set'), ...reply }),
  'manage-scripts': fields({
    kind: only('manage-scripts'),
    ...request,
    action: fc.constantFrom(...SCRIPT_SUBCOMMANDS),
    source: bytes,
  }),
  'scripts-managed': fields({ kind: only('scripts-managed'), ...reply, hasKilled: fc.boolean() }),
  'merge-functions': fields({ kind: only('merge-functions'), ...request, document: bytes }),
  'functions-merged': fields({ kind: only('functions-merged'), ...reply }, { document: bytes }),
  progress: fields({ kind: only('progress'), stamp: u53, bootId: u32, connection: u53, frame: u53 }),
  'ask-history': fields({ kind: only('ask-history'), ...request, boots: fc.array(fields({ boot: u53, bootId: u32 })) }),
  history: fields(
    {
      kind: only('history'),
      ...reply,
      boots: fc.array(fields({ boot: u53, bootId: u32 })),
      horizon: u53,
      wallMs: u53,
      epoch: u53,
      topologyCrc: u32,
    },
    { progress: fields({ bootId: u32, connection: u53, frame: u53 }) },
  ),
  'check-writes': fields({
    kind: only('check-writes'),
    ...request,
    writes: fc.array(fields({ key: bytes, actor: u32, dotStamp: u53, isValue: fc.boolean() })),
    mayBeFollower: fc.boolean(),
  }),
  'writes-checked': fields({
    kind: only('writes-checked'),
    ...reply,
    missing: fc.array(u16),
    boots: fc.array(fields({ actor: u32, bootId: u32 })),
  }),
  'merge-uses': fields({ kind: only('merge-uses'), ...request, document: bytes }),
  'merge-levels': fields({ kind: only('merge-levels'), ...request, document: bytes }),
  'levels-merged': fields({ kind: only('levels-merged'), ...reply }, { document: bytes }),
  'merge-indexes': fields({ kind: only('merge-indexes'), ...request, document: bytes }),
  'indexes-merged': fields({ kind: only('indexes-merged'), ...reply }, { document: bytes }),
  'ask-min-replicas': fields({ kind: only('ask-min-replicas'), ...request }),
  'min-replicas': fields({ kind: only('min-replicas'), ...reply, count: u16 }),
  'merge-eviction': fields({ kind: only('merge-eviction'), ...request, document: bytes }),
  'eviction-merged': fields({ kind: only('eviction-merged'), ...reply }, { document: bytes }),
  sizes: fields({
    kind: only('sizes'),
    stamp: u53,
    diskLimitBytes: u53,
    pools: few(fields({ db: u16, coldness: u53 })),
    shards: few(fields({ db: u16, bits: u16, index: u16, bytes: u53, isKnown: fc.boolean() })),
  }),
  'uses-merged': fields({ kind: only('uses-merged'), ...reply }, { document: bytes }),
  'ask-report': fields({ kind: only('ask-report'), ...request, isDetailed: fc.boolean() }),
  'query-clients': fields({ kind: only('query-clients'), ...request, document: bytes }),
  report: fields({ kind: only('report'), ...reply, document: bytes }),
  'ask-time': fields({ kind: only('ask-time'), ...request }),
  time: fields({ kind: only('time'), ...reply, wallMs: u53 }),
  'ask-load': fields({ kind: only('ask-load'), ...request }),
  load: fields({
    kind: only('load'),
    ...reply,
    epoch: u53,
    commandsPerSecond: u32,
    busyPermille: u32,
    p99Us: u32,
    dataBytes: u53,
    freeBytes: u53,
    leads: u32,
    lagging: u32,
    refusesSteering: fc.boolean(),
    canAutoscale: fc.boolean(),
    partitions: few(fields({ partition: u32, heat: u32 })),
  }),
  steer: fields({ kind: only('steer'), stamp: u53, leaders: few(fields({ partition: u32, node: u32 })) }),
  'merge-users': fields({ kind: only('merge-users'), ...request, document: bytes }),
  'users-merged': fields({ kind: only('users-merged'), ...reply }, { document: bytes }),
  gossip: fields({ kind: only('gossip'), stamp: u53, body: bytes }),
  lead: fields({ kind: only('lead'), stamp: u53, body: bytes }),
  run: fields({ kind: only('run'), stamp: u53, body: bytes }),
};

export const anyMessage: fc.Arbitrary<PeerMessage> = fc.oneof(...Object.values(MESSAGES));
