/** The worked examples of `docs/internals/protocols/peer-messages.md`, one for each kind. */
import { asciiBytes } from '@torc/base/bytes';
import type { PeerMessage } from '@torc/wire/peer/messages';

/** The first hybrid logical clock timestamp of 2025. */
const STAMP = 129525350400000;

const request = { stamp: STAMP, id: 7, remainingMs: 1500 };
const reply = { stamp: STAMP + 1, id: 7 };
/** A placeholder for records and documents. The message codec treats their contents as opaque. */
const RECORD = asciiBytes('record');

const subject = {
  partition: 201,
  term: { placement: 1, count: 4, node: 2 },
  isCaughtUp: true,
  isUrgent: false,
  horizon: 0,
  key0: 0x0a0b0c0d,
  key1: 0x1f2e3d4c,
};
const digest = { low: 0x11223344, high: 0x55667788 };

export const EXAMPLES: { readonly [K in PeerMessage['kind']]: Extract<PeerMessage, { kind: K }> } = {
  fetch: { kind: 'fetch', ...request, bucket: 1, key: asciiBytes('user:1') },
  fetched: { kind: 'fetched', ...reply, record: RECORD },
  refused: {
    kind: 'refused',
    ...reply,
    code: 'placement-unknown',
    text: 'the placement is 4',
    topology: asciiBytes('document'),
  },
  'want-topology': { kind: 'want-topology', stamp: STAMP, epoch: 5 },
  topology: { kind: 'topology', stamp: STAMP, document: asciiBytes('document') },
  beat: { kind: 'beat', stamp: STAMP, epoch: 5, boot: 2, lagMs: 4, nowMs: 61000 },
  'list-keys': {
    kind: 'list-keys',
    ...request,
    bucket: 1,
    fromCopy: true,
    place: 5,
    limit: 256,
    ranges: [{ from: 0xc90a0b0c, to: 0xc9ffffff }],
  },
  'listed-keys': { kind: 'listed-keys', ...reply, next: 0, keys: [asciiBytes('b'), asciiBytes('c')] },
  greet: { kind: 'greet', ...request, boot: 3, life: 0x1f2e3d4c, after: { boot: 2, life: 0x0a0b0c0d } },
  greeted: { kind: 'greeted', ...reply, epoch: 5, knows: { boot: 4, life: 0x0e0f1011 } },
  'change-replicas': {
    kind: 'change-replicas',
    ...request,
    change: 'filled',
    replicas: [{ placementClass: 'main', partition: 201, placement: 3 }],
  },
  'replicas-changed': { kind: 'replicas-changed', ...reply, document: asciiBytes('document') },
  'build-tree': { kind: 'build-tree', ...request, ...subject },
  'open-tree': { kind: 'open-tree', ...request, key0: subject.key0, nodes: [8192] },
  'tree-nodes': { kind: 'tree-nodes', ...reply, nodes: [{ node: 8195, ...digest }] },
  'digest-keys': { kind: 'digest-keys', ...request, ...subject, leaves: [9000] },
  'key-digests': {
    kind: 'key-digests',
    ...reply,
    digests: [{ key: Uint8Array.of(0, 0, 0xc9, 0x20, 0x70, 0x01, 0x62), ...digest }],
    isCut: false,
  },
  'put-slice': {
    kind: 'put-slice',
    ...request,
    partition: 201,
    term: subject.term,
    append: 57,
    bucket: 3,
    index: 0,
    slice: asciiBytes('body'),
  },
  'slice-taken': { kind: 'slice-taken', ...reply },
  'ask-voter': { kind: 'ask-voter', ...request, body: asciiBytes('body') },
  voted: { kind: 'voted', ...reply, body: asciiBytes('body') },
  survey: { kind: 'survey', ...request, partitions: [201] },
  'take-stock': { kind: 'take-stock', ...request, partitions: [201] },
  stock: {
    kind: 'stock',
    ...reply,
    storedBytes: 4096,
    freeBytes: 65_536,
    drainedFor: 3,
    reached: [{ partition: 201, placement: 7 }],
  },
  surveyed: {
    kind: 'surveyed',
    ...reply,
    room: 'enough',
    hasOldCopies: false,
    served: [{ partition: 201, placement: 4, caughtUp: [1, 2] }],
  },
  'ask-databases': { kind: 'ask-databases', ...request },
  databases: {
    kind: 'databases',
    ...reply,
    epoch: 12,
    hints: 0,
    hasStagedCopy: false,
    stored: [{ db: 1, keys: 300, bytes: 65_536 }],
  },
  publish: { kind: 'publish', stamp: STAMP, life: 0x1f2e3d4c, sequence: 9, body: asciiBytes('body') },
  'ask-subscribers': { kind: 'ask-subscribers', ...request, of: 'channel', pattern: asciiBytes('a*') },
  subscribers: { kind: 'subscribers', ...reply, body: asciiBytes('body') },
  'set-events': { kind: 'set-events', ...request, classes: 0x840, version: 1_735_689_600_000 },
  'events-set': { kind: 'events-set', ...reply },
  'manage-scripts': { kind: 'manage-scripts', ...request, action: 'load', source: asciiBytes('return 1') },
  'scripts-managed': { kind: 'scripts-managed', ...reply, hasKilled: false },
  'merge-functions': { kind: 'merge-functions', ...request, document: asciiBytes('body') },
  'functions-merged': { kind: 'functions-merged', ...reply },
  'ask-time': { kind: 'ask-time', ...request },
  time: { kind: 'time', ...reply, wallMs: 1_735_689_600_000 },
  'ask-load': { kind: 'ask-load', ...request },
  load: {
    kind: 'load',
    ...reply,
    epoch: 5,
    commandsPerSecond: 1000,
    busyPermille: 250,
    p99Us: 2000,
    dataBytes: 2 ** 20,
    freeBytes: 2 ** 30,
    leads: 85,
    lagging: 0,
    refusesSteering: false,
    canAutoscale: true,
    partitions: [{ partition: 201, heat: 900 }],
  },
  steer: { kind: 'steer', stamp: STAMP, leaders: [{ partition: 201, node: 2 }] },
  'merge-users': { kind: 'merge-users', ...request, document: asciiBytes('document') },
  'users-merged': { kind: 'users-merged', ...reply, document: asciiBytes('document') },
  gossip: { kind: 'gossip', stamp: STAMP, body: asciiBytes('body') },
  lead: { kind: 'lead', stamp: STAMP, body: asciiBytes('body') },
  run: { kind: 'run', stamp: STAMP, body: asciiBytes('body') },
};
