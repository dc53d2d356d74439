/**
 * The table of all settings of `torc start`. Flags, environment variables, file keys, `--help`, the page
 * `docs/reference/configuration.md` and the server options are all derived from it, so a new setting only needs a new
 * entry.
 */
import { existsSync } from 'node:fs';
import { LOG_FORMATS, LOG_LEVELS } from '@torc/server/log/logger';
import { NO_MAJORITY_POLICIES } from '@torc/server/settings/level-flags';
import { defaultCompactionThreads, defaultMemtableBytes } from '@torc/server/process/memory-limit';
import { parseDatabaseList } from '@torc/server/settings/database-list';
import { parseAdvertisedAddress } from '@torc/server/settings/node-address';
import {
  DEFAULT_HINT_POLICY,
  DEFAULT_MOVE_TO_SPARE_NODE_DELAY_MS,
  KEY_SCAN_SCOPES,
  LEADER_PLACEMENT_POLICIES,
  CROSS_SLOT_TRANSACTION_MODES,
  DEFAULT_CROSS_SLOT_TRANSACTION_MODE,
  SLOT_REDIRECT_MODES,
} from '@torc/server/admin/server-ring-access';
import {
  DEFAULT_CONNECTION_RATE,
  DEFAULT_MAX_CONNECTIONS,
  DEFAULT_PORT,
  DEFAULT_MAX_VALUE_BYTES,
  EVICTION_POLICIES,
  MAX_BUDGET_BYTES,
  MAX_CONFIGURABLE_VALUE_BYTES,
  parseEventClasses,
} from '@torc/server/serve-defaults';
import { DEFAULT_ENGINE_OPTIONS as USUAL, type KeyIndexSetting } from '@torc/storage/options';
import { InvalidArgumentError } from 'commander';
import { parseLevel } from '../flags/data-flags.ts';
import { sizeText } from '../flags/flag-values.ts';
import { parseHosts } from '../flags/host-list.ts';
import { RING_MEMBER_SETTINGS } from './member-settings.ts';
import { REDIS_MODE_SETTINGS } from './mode-settings.ts';
import { CONNECTION_SETTINGS, DIAGNOSTIC_SETTINGS, parseBindList, PROCESS_SETTINGS } from './redis-settings.ts';
import {
  choiceSetting,
  durationSetting,
  durationOrOffSetting,
  mapSettingToStorageEngineOption,
  booleanSetting,
  optionalTextSetting,
  trimAndUnquote,
  fractionSetting,
  sizeSetting,
  textSetting,
  integerSetting,
  withImplicitDefault,
  type Setting,
  type StartOptions,
} from './setting.ts';
import { TLS_SETTINGS } from './tls-settings.ts';
import { USER_SETTINGS } from './user-settings.ts';

export interface SettingGroup {
  readonly title: string;
  readonly settings: readonly Setting[];
}

const KIB = 1024;
const MIB = 1024 * KIB;
const GIB = 1024 * MIB;
const HOUR_MS = 3_600_000;
const RATE = [0, 64 * GIB] as const;
const CODECS = ['none', 'lz4', 'deflate'] as const;

export const START_SETTINGS: readonly SettingGroup[] = [
  {
    title: 'Serving',
    settings: [
      integerSetting(
        'port',
        'port for clients; 0 picks a free one, or with --tls-port or --unixsocket, none',
        DEFAULT_PORT,
        [0, 65_535],
        'port',
      ),
      {
        ...textSetting(
          'bind',
          'addresses',
          'addresses to listen on, separated by commas; a ring member defaults to its advertised address',
          (typed) => {
            const bind = parseBindList(typed);
            return { host: bind[0] as string, bind };
          },
        ),
        defaultValue: '127.0.0.1',
        tomlType: 'list',
      },
      textSetting(
        'advertise',
        'host',
        'host name or address at which clients and peers reach this node; if ports are mapped, use host:port@peer-port',
        (typed) => ({ advertise: parseAdvertisedAddress(typed) }),
      ),
      integerSetting(
        'max-connections',
        'maximum number of client connections',
        DEFAULT_MAX_CONNECTIONS,
        [1, 1_000_000],
        'maxConnections',
      ),
      integerSetting(
        'connection-rate',
        'maximum new non-TLS connections per second; additional connections wait',
        DEFAULT_CONNECTION_RATE,
        [1, 1_000_000],
        'connectionRate',
      ),
      ...CONNECTION_SETTINGS,
      durationOrOffSetting(
        'latency-budget',
        'reject a command with OVERLOADED once it has been queued this long; with off, commands wait and clients are slowed down',
        'off',
        0,
        'latencyBudgetMs',
      ),
      sizeSetting(
        'max-value-bytes',
        `maximum size of a value, up to ${sizeText(MAX_CONFIGURABLE_VALUE_BYTES)}`,
        DEFAULT_MAX_VALUE_BYTES,
        [1, MAX_CONFIGURABLE_VALUE_BYTES],
        'maxValueBytes',
      ),
      optionalTextSetting(
        'notify-keyspace-events',
        'classes',
        "keyspace events to publish, in Redis's letters, such as Ex for expired keys; use the same value on all nodes",
        eventClasses,
      ),
      ...REDIS_MODE_SETTINGS,
      booleanSetting('enable-debug-command', 'allow the DEBUG command, which is intended for tests', 'debugCommand'),
      choiceSetting('log-level', 'minimum level to log', 'info', LOG_LEVELS, 'logLevel'),
      choiceSetting('log-format', 'log format; pretty is human-readable', 'json', LOG_FORMATS, 'logFormat'),
      integerSetting(
        'http-port',
        'serve the HTTP interface on this port, as HTTPS if --tls-port is set; 0 picks a free one',
        undefined,
        [0, 65_535],
        'httpPort',
      ),
      {
        ...textSetting(
          'http-hosts',
          'names',
          'host names that HTTP clients may use besides localhost and those of --bind and --advertise, separated by commas',
          (typed) => ({ httpHosts: parseHosts(typed) }),
        ),
        tomlType: 'list',
      },
      integerSetting(
        'metrics-port',
        'serve /metrics, /health and /ready on this port; 0 picks a free one',
        undefined,
        [0, 65_535],
        'metricsPort',
      ),
      textSetting(
        'metrics-bind',
        'address',
        'address of the metrics endpoint, which has no authentication; defaults to loopback',
        (typed) => {
          const [metricsHost = '', more] = parseHosts(typed);
          if (more !== undefined) throw new InvalidArgumentError('expected a single address.');
          return { metricsHost };
        },
      ),
      booleanSetting(
        'insecure',
        'allow listening on non-loopback addresses without authentication; only for isolated test networks',
        'insecure',
      ),
    ],
  },
  { title: 'Process', settings: PROCESS_SETTINGS },
  { title: 'Diagnostics', settings: DIAGNOSTIC_SETTINGS },
  { title: 'Users', settings: USER_SETTINGS },
  { title: 'TLS', settings: TLS_SETTINGS },
  {
    title: 'Data',
    settings: [
      {
        ...textSetting('data', 'directory', 'data directory; created if missing', 'dataDirectory'),
        defaultValue: './data/node-1',
        // Quotes and spaces around a setting's value are normally stripped. Keep them if a directory with exactly that
        // name exists, because it may hold the node's data.
        normalize: (typed) => (existsSync(typed) ? typed : trimAndUnquote(typed)),
      },
      integerSetting(
        'sync-every',
        'maximum delay in ms between acknowledging a write and syncing it; 0 syncs before replying, and with any other value a power failure can lose acknowledged writes',
        USUAL.syncEveryMs,
        [0, 60_000],
        mapSettingToStorageEngineOption('syncEveryMs'),
      ),
      sizeSetting(
        'reserve',
        'disk space reserved so that deletes and compactions still work when the disk is full',
        USUAL.reserveBytes,
        [0, 64 * GIB],
        mapSettingToStorageEngineOption('reserveBytes'),
      ),
      booleanSetting('salvage', 'open a damaged directory, dropping and reporting the damaged ranges', 'salvage'),
      booleanSetting(
        'ignore-redis-files',
        'start in a new data directory although it holds an RDB or append-only file, which torc import can then load',
        'ignoresRedisFiles',
      ),
    ],
  },
  {
    title: 'Eviction',
    settings: [
      sizeSetting(
        'maxmemory',
        'limit on the live data that a node stores on disk, not in memory; 0 means none; it holds for the whole ring, and a later CONFIG SET overrides it until this value changes',
        0,
        [0, MAX_BUDGET_BYTES],
        'maxmemoryBytes',
      ),
      choiceSetting(
        'maxmemory-policy',
        'which keys are evicted at --maxmemory, or before the disk fills; with noeviction, writes fail with OOM at --maxmemory',
        'noeviction',
        EVICTION_POLICIES,
        'maxmemoryPolicy',
      ),
    ].map(withImplicitDefault),
  },
  {
    title: 'Ring',
    settings: [
      ...RING_MEMBER_SETTINGS,
      levelSetting('read'),
      levelSetting('write'),
      withImplicitDefault(
        choiceSetting(
          'without-majority',
          'what happens to commands such as GET and SET while no majority of their replicas is reachable; "serve" changes the default of --read-level and --write-level to sloppy, at which reads may be stale and writes are stored as hints',
          'refuse',
          NO_MAJORITY_POLICIES,
          'withoutMajority',
        ),
      ),
      sizeSetting(
        'hint-bytes',
        'memory limit for hints (writes that are waiting for a leader); at the limit new hints are rejected, and existing ones are kept',
        DEFAULT_HINT_POLICY.hintBytes,
        [MIB, 64 * GIB],
        'hintBytes',
      ),
      durationSetting(
        'hint-age',
        'reject new hints for a partition once its oldest hint has waited this long for a leader',
        `${DEFAULT_HINT_POLICY.hintAgeMs / HOUR_MS}h`,
        'hintAgeMs',
      ),
      durationSetting(
        'tombstone-grace',
        'minimum time that a ring keeps a tombstone; must be longer than any backward adjustment of a system clock',
        `${DEFAULT_HINT_POLICY.tombstoneGraceMs / HOUR_MS}h`,
        'tombstoneGraceMs',
      ),
      durationOrOffSetting(
        'spare-after',
        'how long a member may be down before other nodes temporarily take over its replicas; off disables this',
        `${DEFAULT_MOVE_TO_SPARE_NODE_DELAY_MS / 1000}s`,
        Number.POSITIVE_INFINITY,
        'spareAfterMs',
      ),
      textSetting(
        'autoscale',
        'file',
        'autoscaler policy file, which makes this member eligible to run the autoscaler; irreversibly upgrades the stored ring topology to format version 4',
        'policyFile',
      ),
      choiceSetting(
        'leader-placement',
        'where leaders are placed; "follow-clients" moves leaders to the node that receives nearly all client commands, if there is one, and "spread" always distributes them over the ring',
        'follow-clients',
        LEADER_PLACEMENT_POLICIES,
        'leaderPlacement',
      ),
      choiceSetting(
        'multi-over-slots',
        'how to run commands and transactions whose keys are in different slots or databases; "atomic" runs them atomically, "each" gives that up for speed and splits MSET, MGET, DEL and the like, and a MULTI of simple reads and writes, and "refuse" splits those commands and rejects everything else, as Redis Cluster does',
        DEFAULT_CROSS_SLOT_TRANSACTION_MODE,
        CROSS_SLOT_TRANSACTION_MODES,
        'multiOverSlots',
      ),
      choiceSetting(
        'redirect',
        'how a node handles a command for a slot that it has no replica of; "off" forwards the command, and "moved" replies with MOVED, which only Redis Cluster clients follow',
        'off',
        SLOT_REDIRECT_MODES,
        'redirect',
      ),
      choiceSetting(
        'key-scope',
        'which keys DBSIZE, KEYS, SCAN and RANDOMKEY cover; "node" limits them to the partitions that this node leads, and PUBSUB and keyspace events to this node, for clients that query every master',
        'ring',
        KEY_SCAN_SCOPES,
        'keyScope',
      ),
      textSetting(
        'dc',
        'name',
        'data centre of this node; like --rack, --host-label and --weight, it is for ring members, and must match any entry of this node in --peers',
        'dc',
      ),
      textSetting('rack', 'name', 'rack of this node', 'rack'),
      textSetting(
        'host-label',
        'name',
        'physical host of this node; two replicas of a key never share a host; defaults to the node name',
        'hostLabel',
      ),
      integerSetting(
        'weight',
        'share of the data that this node holds, relative to other nodes',
        undefined,
        [1, 65_535],
        'weight',
      ),
    ],
  },
  {
    title: 'Memory',
    settings: [
      sizeSetting(
        'memory',
        'memory budget for memtables, indexes and caches; the default is lowered to fit the machine or container',
        USUAL.memoryBytes,
        [MIB, 1024 * GIB],
        mapSettingToStorageEngineOption('memoryBytes'),
      ),
      sizeSetting(
        'memtable',
        'size of a memtable, which buffers writes until they are flushed to a table; --memory must be at least three times this size',
        {
          description: `${sizeText(USUAL.memtableBytes)}, or an eighth of the memory if that is less`,
          from: usualMemtable,
        },
        [64 * KIB, 4 * GIB],
        mapSettingToStorageEngineOption('memtableBytes'),
      ),
    ],
  },
  {
    title: 'Tables and compaction',
    settings: [
      sizeSetting(
        'log-bytes',
        'commit log size that triggers a memtable flush; this limits the log replay at startup',
        USUAL.logBytes,
        [MIB, 64 * GIB],
        mapSettingToStorageEngineOption('logBytes'),
      ),
      sizeSetting(
        'block-bytes',
        'size of a data block in a table, before compression',
        USUAL.blockBytes,
        [256, 4 * MIB],
        mapSettingToStorageEngineOption('blockBytes'),
      ),
      integerSetting(
        'filter-bits',
        'Bloom filter bits per key; 0 disables the filters',
        USUAL.filterBitsPerKey,
        [0, 40],
        mapSettingToStorageEngineOption('filterBitsPerKey'),
      ),
      codecSetting('codec', 'compression of tables in all sorted runs except the oldest', 'codec'),
      codecSetting('bottom-codec', 'compression of tables in the oldest (bottom) sorted run', 'bottomCodec'),
      sizeSetting(
        'table-bytes',
        'target size of the tables that compaction writes',
        USUAL.tableBytes,
        [64 * KIB, 4 * GIB],
        mapSettingToStorageEngineOption('tableBytes'),
      ),
      integerSetting(
        'tier-runs',
        'number of sorted runs of similar size that compaction merges into one',
        USUAL.tierRuns,
        [2, 32],
        mapSettingToStorageEngineOption('tierRuns'),
      ),
      fractionSetting(
        'upper-share',
        'merge newer sorted runs into the oldest run once they have overwritten this fraction of the data in the oldest run',
        USUAL.upperShare,
        [0.01, 4],
        mapSettingToStorageEngineOption('upperShare'),
      ),
      sizeSetting(
        'compaction-rate',
        'write rate limit of compaction, in bytes per second, while it has no backlog; 0 means no limit',
        USUAL.compactionBytesPerSecond,
        RATE,
        mapSettingToStorageEngineOption('compactionBytesPerSecond'),
      ),
      integerSetting(
        'compaction-threads',
        'threads that only merge tables, each of which takes 32mb of --memory; with 0, merges share the thread that flushes',
        {
          description: 'the number of cores less two, but at most one per 512mb of --memory, and at most 4',
          from: ({ engine }) => String(defaultCompactionThreads(engine?.memoryBytes ?? USUAL.memoryBytes)),
        },
        [0, 16],
        mapSettingToStorageEngineOption('compactionThreads'),
      ),
      {
        ...textSetting(
          'key-index',
          'databases',
          'databases, such as 0,3-5, that always have an index for listing keys by prefix; with auto, only the first TORC.RANGE starts one; none deletes all',
          (text) => ({ engine: { keyIndex: parseKeyIndex(text) } }),
        ),
        defaultValue: 'auto',
      },
      sizeSetting(
        'scrub-rate',
        'read rate of the background check for damaged tables, in bytes per second; 0 disables the check',
        USUAL.scrubBytesPerSecond,
        RATE,
        mapSettingToStorageEngineOption('scrubBytesPerSecond'),
      ),
    ],
  },
];

export const ALL_SETTINGS: readonly Setting[] = START_SETTINGS.flatMap(({ settings }) => settings);

function usualMemtable({ engine }: StartOptions): string {
  return sizeText(defaultMemtableBytes(engine?.memoryBytes ?? USUAL.memoryBytes));
}

function codecSetting(name: string, about: string, option: 'codec' | 'bottomCodec'): Setting {
  const into = mapSettingToStorageEngineOption(option);
  return choiceSetting(name, about, CODECS[USUAL[option]], CODECS, (codec) => into(CODECS.indexOf(codec) as 0 | 1 | 2));
}

function eventClasses(letters: string): StartOptions {
  const classes = parseEventClasses(letters);
  if (typeof classes === 'string') throw new InvalidArgumentError(classes);
  return { eventClasses: classes };
}

function levelSetting(access: 'read' | 'write'): Setting {
  const about = `consistency level of ${access}s through this node, as a name or a number of replicas, unless the call, the connection or the database has one; a database with siblings defaults to sloppy`;
  const read = (text: string): StartOptions => {
    const level = parseLevel(text.toLowerCase());
    return access === 'read' ? { readLevel: level } : { writeLevel: level };
  };
  return {
    ...textSetting(`${access}-level`, 'level', about, read),
    defaultValue: 'quorum',
    tomlType: 'number',
    hasImplicitDefault: true,
  };
}

function parseKeyIndex(text: string): KeyIndexSetting {
  const word = text.toLowerCase();
  return word === 'auto' || word === 'none' ? word : parseDatabaseList(text);
}
