/**
 * Classifies every directive of Redis 6.2 to 8.8 and Valkey 9.1 as applied, refused or unnecessary (ignored).
 * `docs/reference/redis-conf.md` is generated from this table, and a test compares the table with the real servers.
 *
 * 1. Each applied directive maps to a setting of `torc start`, so `--print-config` shows the full effect of a file.
 * 2. A directive that restricts access or protects data must be applied or refused. It may be ignored only if Torc is
 *    at least as strict without it.
 *
 * The notes, reasons and advice are Markdown. Their backticks are removed in error messages.
 */
import { MAX_CONFIGURABLE_VALUE_BYTES } from '@torc/server/serve-defaults';
import { MEMBER_NAME_PATTERN } from '@torc/server/settings/peer-list';
import { runtimeConfigBounds } from '@torc/server/settings/runtime-config';
import { InvalidArgumentError } from 'commander';
import { parseSize, sizeText } from '../flags/flag-values.ts';

export type DirectiveRow = AppliedRow | UnnecessaryRow | RefusedRow;

export interface AppliedRow {
  readonly treatment: 'applied';
  /** The directive and its aliases, separated by spaces. */
  readonly names: string;
  readonly setting: string;
  /** How the meaning differs from the setting's, or from Redis's. */
  readonly note?: string;
  /** The value is a path, relative to `dir`. */
  readonly isPath?: boolean;
  /**
   * Converts the value to the syntax of the setting. Returns `undefined` to leave the setting unset, and throws an
   * `InvalidArgumentError` if the value is invalid. Default: no conversion.
   */
  readonly convert?: (value: string, context: DirectiveContext) => string | undefined;
}

interface UnnecessaryRow {
  readonly treatment: 'unnecessary';
  readonly names: string;
  readonly reason: string;
}

interface RefusedRow {
  readonly treatment: 'refused';
  readonly names: string;
  readonly advice: string;
  /** Values that match Torc's behaviour, and are ignored instead of refused. An empty value is always ignored. */
  readonly unless?: Harmless;
}

interface Harmless {
  readonly text: string;
  /** `value` is in lower case. */
  test(value: string, context: DirectiveContext): boolean;
}

export interface DirectiveContext {
  /** The last value of each directive. */
  readonly values: ReadonlyMap<string, string>;
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly warn: (warning: string) => void;
}

const SHUTDOWN_MODES = /^((default|save|nosave|now|force|safe|failover) )*$/i;

/**
 * The directives that take several arguments; all others take one. The pattern matches the arguments, with a space
 * after each. Directives without a pattern are validated when they are applied, or are always refused.
 */
export const VARIADIC_DIRECTIVES: ReadonlyMap<string, RegExp | undefined> = new Map([
  ['save', /^(\d+ \d+ )*$/],
  ['client-output-buffer-limit', /^((normal|replica|slave|pubsub) (\d+[kmg]?b? ){2}\d+ )+$/i],
  ['latency-tracking-info-percentiles', /^([\d.]+ )*$/],
  ['oom-score-adj-values', /^([-+]?\d+ ){3}$/],
  ['shutdown-on-sigint', SHUTDOWN_MODES],
  ['shutdown-on-sigterm', SHUTDOWN_MODES],
  ['replicaof', /^(\S+ \S+ )?$/],
  ['slaveof', /^(\S+ \S+ )?$/],
  ['rdma-bind', /^([-\da-f.:*]+ )*$/i],
  ...['bind', 'loadmodule', 'rename-command', 'sentinel', 'user'].map((name) => [name, undefined] as const),
]);

/** The directives whose arguments may contain a password. */
export const SECRET_DIRECTIVES: RegExp = /^(requirepass|users?|masterauth|primaryauth|tls-.*-pass)$/;

const LOG_LEVELS = { debug: 'debug', verbose: 'info', notice: 'info', warning: 'warn', nothing: 'silent' };

const APPLIED: readonly AppliedRow[] = [
  applied('port', 'port', { note: '0 closes the port, and needs `tls-port` or `unixsocket`.' }),
  applied('bind', 'bind', { note: 'An address that begins with `-` is optional. `*` and `::*` are all addresses.' }),
  applied('protected-mode', 'protected-mode', {
    note: 'With `yes`, a node that other machines could reach without a password does not start, and one that loses its password refuses them.',
  }),
  applied('unixsocket', 'unixsocket', { isPath: true }),
  applied('unixsocketperm', 'unixsocketperm'),
  applied('maxclients', 'max-connections'),
  applied('timeout', 'timeout'),
  applied('tcp-keepalive', 'tcp-keepalive'),
  applied('requirepass', 'requirepass', {
    note: 'Rules for the user `default` override it, unless they have `nopass`. This includes the flag, beside a redis.conf or `--user`.',
  }),
  applied('user', 'users', { note: 'Users are [stored](acl.md), so changes by `ACL SETUSER` survive a restart.' }),
  applied('aclfile', 'aclfile', { isPath: true }),
  applied('rename-command', 'disable-commands', {
    note: 'Only with `""` as the new name. The disabled commands of all sources add up. Instead of a secret name, give the command to one [user](acl.md).',
  }),
  applied('acllog-max-len', 'acllog-max-len', capped(runtimeConfigBounds('acllog-max-len')[1], String)),
  applied('enable-debug-command', 'enable-debug-command', {
    note: '`local` means `no`.',
    convert(value, { warn }) {
      if (value.toLowerCase() === 'local') warn('DEBUG stays disabled, because it cannot be limited to local clients');
      return lookUp(value, { yes: 'true', no: 'false', local: 'false' });
    },
  }),
  applied('tls-port', 'tls-port', { note: '0 means no TLS.', convert: (value) => (value === '0' ? undefined : value) }),
  applied('tls-cert-file', 'tls-cert-file', { isPath: true }),
  applied('tls-key-file', 'tls-key-file', { isPath: true }),
  applied('tls-ca-cert-file', 'tls-ca-cert-file', { isPath: true }),
  applied('tls-auth-clients', 'tls-auth-clients'),
  applied('tls-protocols', 'tls-protocols'),
  applied('tls-ciphers', 'tls-ciphers'),
  applied('tls-ciphersuites', 'tls-ciphersuites'),
  applied('tls-cluster tls-replication', 'tls-cluster', {
    note: 'Either one turns it on.',
    convert(value, { values }) {
      const isOn = ['tls-cluster', 'tls-replication'].some((name) => values.get(name)?.toLowerCase() === 'yes');
      return lookUp(value, { yes: 'true', no: String(isOn) });
    },
  }),
  applied('availability-zone', 'zone', {
    note: 'A ring also spreads its replicas over the [zones](../using/zones.md). `--rack` overrides it.',
    convert(value, { warn }) {
      if (MEMBER_NAME_PATTERN.test(value)) return value;
      warn('ignored, because a zone has at most 64 letters, digits, dots, dashes and underscores');
      return undefined;
    },
  }),
  applied('dir', 'data', {
    note: "Torc's files are created directly in it. If it is missing, it is created with a warning.",
  }),
  applied('daemonize', 'daemonize', { note: 'A daemon ignores SIGHUP.' }),
  applied('pidfile', 'pidfile', { isPath: true }),
  applied('logfile', 'logfile', { isPath: true }),
  applied('loglevel', 'log-level', {
    note: '`verbose` and `notice` mean `info`.',
    convert: (value) => lookUp(value, LOG_LEVELS),
  }),
  applied('log-format', 'log-format', {
    note: '`legacy` and `logfmt` mean `pretty`.',
    convert: (value) => lookUp(value, { legacy: 'pretty', logfmt: 'pretty', json: 'json' }),
  }),
  applied('maxmemory', 'maxmemory', { note: 'It limits the live data on disk. `--memory` sets the memory budget.' }),
  applied('maxmemory-policy', 'maxmemory-policy'),
  applied('notify-keyspace-events', 'notify-keyspace-events'),
  applied('proto-max-bulk-len', 'max-value-bytes', capped(MAX_CONFIGURABLE_VALUE_BYTES, sizeText)),
  applied('busy-reply-threshold lua-time-limit', 'busy-reply-threshold'),
  applied('slowlog-log-slower-than commandlog-execution-slower-than', 'slowlog-log-slower-than'),
  applied(
    'slowlog-max-len commandlog-slow-execution-max-len',
    'slowlog-max-len',
    capped(runtimeConfigBounds('slowlog-max-len')[1], String),
  ),
  applied('latency-monitor-threshold', 'latency-monitor-threshold'),
  applied('cluster-enabled', 'cluster-enabled', {
    note: "`yes` is refused in a file: create a [ring](../operating/deploy.md) instead. The flag keeps Torc's meaning.",
    convert(value) {
      if (lookUp(value, { yes: 'yes', no: 'no' }) === 'no') return 'no';
      throw new InvalidArgumentError(
        'Torc cannot be part of a Redis Cluster: remove this line, and create a ring with --bootstrap and --join',
      );
    },
  }),
];

const REFUSED: readonly RefusedRow[] = [
  refused(
    'replicaof slaveof',
    'Torc cannot be a replica of Redis: use `--join` to replicate in a ring, or `torc import --follow` to move data in',
    only('no one'),
  ),
  refused(
    'min-replicas-to-write min-slaves-to-write',
    'use a ring, where a write needs a majority of its replicas',
    only('0'),
  ),
  refused('loadmodule', 'Torc loads no modules: remove it if your clients do not use the commands of the module'),
  refused('sentinel', 'Torc fails over without Sentinel: use a ring, with `--sentinel-name` for Sentinel clients'),
  refused('databases', 'Torc has 16 databases: use at most 16, and renumber the others with `torc import --map`', {
    text: 'at most 16',
    test: (value) => /^\d+$/.test(value) && Number(value) <= 16,
  }),
  refused(
    'supervised',
    'Torc does not notify its supervisor: use `Type=exec` in the unit, with `--supervised no --daemonize no`',
    {
      text: '`no`, or no supervisor waits for a notification',
      test: (value, { environment }) =>
        value === 'no' || (environment['NOTIFY_SOCKET'] ?? environment['UPSTART_JOB'] ?? '') === '',
    },
  ),
  refused('acl-pubsub-default', 'give the rule `&*` to each user who needs channels', only('resetchannels')),
  refused('unixsocketgroup', 'put the socket into a directory that has this group and the set-group-ID bit'),
  refused('tls-key-file-pass', 'decrypt the key with `openssl pkey`, and protect the file with its permissions'),
  refused('tls-ca-cert-dir', 'concatenate the certificates into one file, and name it in `tls-ca-cert-file`'),
  refused('tls-auth-clients-user', 'a certificate does not select a user: clients must send `AUTH`', only('off')),
  refused('bind-source-addr', "choose the source address in the system's routing table"),
  refused('socket-mark-id', 'mark the packets with a firewall rule that matches the port or the user', only('0')),
  refused('rdma-port', 'Torc has no RDMA transport: use `port` or `unixsocket`', only('0')),
  refused('gopher-enabled', 'Torc does not speak Gopher: `--http-port` serves keys over HTTP', only('no')),
  refused('import-mode', 'Torc cannot suspend expiry: use `torc import --follow` to move data in', only('no')),
];

const UNNECESSARY: readonly UnnecessaryRow[] = [
  unnecessary(
    'Torc always stores data on disk, and syncs each write before it replies; `--sync-every` relaxes that',
    `save appendonly appendfsync stop-writes-on-bgsave-error no-appendfsync-on-rewrite shutdown-on-sigint
    shutdown-on-sigterm shutdown-timeout`,
  ),
  unnecessary(
    'Torc writes no such file, and uses the name only to find data that needs importing; `SAVE` and `BGSAVE` fail while the file exists',
    'dbfilename appendfilename appenddirname',
  ),
  unnecessary(
    'Torc has its own file formats, which it compresses, checks and compacts automatically',
    `rdbcompression rdbchecksum rdb-del-sync-files rdb-key-save-delay rdb-save-incremental-fsync rdb-version-check
    auto-aof-rewrite-min-size auto-aof-rewrite-percentage aof-disable-auto-gc aof-load-corrupt-tail-max-size
    aof-load-truncated aof-rewrite-incremental-fsync aof-timestamp-enabled aof-use-rdb-preamble key-load-delay
    loading-process-events-interval-bytes`,
  ),
  unnecessary(
    "Torc does not use Redis's replication; the members of a ring authenticate with `--peer-secret-file` or `--tls-cluster`",
    `masterauth masteruser primaryauth primaryuser dual-channel-replication-enabled min-replicas-max-lag
    min-slaves-max-lag propagation-error-behavior repl-backlog-size repl-backlog-ttl repl-disable-tcp-nodelay
    repl-diskless-load repl-diskless-sync repl-diskless-sync-delay repl-diskless-sync-max-replicas repl-mptcp
    repl-ping-replica-period repl-ping-slave-period repl-rdb-channel repl-timeout replica-announce-ip
    replica-announce-port replica-announced replica-full-sync-buffer-limit replica-ignore-disk-write-errors
    replica-ignore-maxmemory replica-lazy-flush replica-priority replica-read-only replica-serve-stale-data
    slave-announce-ip slave-announce-port slave-ignore-maxmemory slave-lazy-flush slave-priority slave-read-only
    slave-serve-stale-data tls-client-cert-file tls-client-key-file tls-client-key-file-pass`,
  ),
  unnecessary(
    "a ring manages slots and failover itself; `--advertise` sets a node's address",
    `cluster-allow-pubsubshard-when-down cluster-allow-reads-when-down cluster-allow-replica-migration
    cluster-announce-bus-port cluster-announce-client-ipv4 cluster-announce-client-ipv6 cluster-announce-client-port
    cluster-announce-client-tls-port cluster-announce-hostname cluster-announce-human-nodename cluster-announce-ip
    cluster-announce-port cluster-announce-tls-port cluster-blacklist-ttl cluster-compatibility-sample-ratio
    cluster-config-file cluster-config-save-behavior cluster-databases cluster-link-sendbuf-limit
    cluster-manual-failover-timeout cluster-message-gossip-perc cluster-migration-barrier cluster-node-timeout
    cluster-ping-interval cluster-port cluster-preferred-endpoint-type cluster-replica-no-failover
    cluster-replica-validity-factor cluster-require-full-coverage cluster-slave-no-failover
    cluster-slave-validity-factor cluster-slot-migration-handoff-max-lag-bytes cluster-slot-migration-log-max-len
    cluster-slot-migration-max-archived-tasks cluster-slot-migration-sync-buffer-drain-timeout
    cluster-slot-migration-write-pause-timeout cluster-slot-stats-enabled slot-migration-max-failover-repl-bytes`,
  ),
  unnecessary(
    'Torc stores each type in one encoding',
    `array-slice-size array-sparse-kmax array-sparse-kmin hash-max-listpack-entries hash-max-listpack-value
    hash-max-ziplist-entries hash-max-ziplist-value hll-sparse-max-bytes list-compress-depth list-max-listpack-size
    list-max-ziplist-entries list-max-ziplist-size list-max-ziplist-value set-max-intset-entries
    set-max-listpack-entries set-max-listpack-value stream-node-max-bytes stream-node-max-entries
    zset-max-listpack-entries zset-max-listpack-value zset-max-ziplist-entries zset-max-ziplist-value`,
  ),
  unnecessary(
    "it tunes Redis's memory management; `--memory` sets Torc's budget",
    `activedefrag active-defrag-cycle-max active-defrag-cycle-min active-defrag-cycle-us active-defrag-ignore-bytes
    active-defrag-max-scan-fields active-defrag-threshold-lower active-defrag-threshold-upper activerehashing
    disable-thp hash-seed jemalloc-bg-thread lazyfree-lazy-eviction lazyfree-lazy-expire lazyfree-lazy-server-del
    lazyfree-lazy-user-del lazyfree-lazy-user-flush`,
  ),
  unnecessary(
    'Torc tunes expiry, eviction and other background work itself',
    `hz dynamic-hz active-expire-effort lazyexpire-nested-arbitrary-keys lfu-decay-time lfu-log-factor
    maxmemory-eviction-tenacity maxmemory-samples`,
  ),
  unnecessary(
    "it tunes Redis's threads or process; set CPU affinity and the OOM score in the service manager",
    `io-threads io-threads-always-active io-threads-do-reads min-io-threads-avoid-copy-reply
    min-string-size-avoid-copy-reply min-string-size-avoid-copy-reply-threaded lookahead prefetch-batch-max-size
    aof-rewrite-cpulist aof_rewrite_cpulist bgsave-cpulist bgsave_cpulist bio-cpulist bio_cpulist server-cpulist
    server_cpulist oom-score-adj oom-score-adj-values set-proc-title proc-title-template`,
  ),
  unnecessary(
    'Torc has its own limits on connections and their buffers',
    `client-output-buffer-limit client-query-buffer-limit maxmemory-clients max-new-connections-per-cycle
    max-new-tls-connections-per-cycle tcp-backlog tracking-table-max-keys`,
  ),
  unnecessary(
    'Torc prefers its own cipher order, uses elliptic curves and session tickets, and reloads changed certificates',
    `tls-auto-reload-interval tls-dh-params-file tls-prefer-server-ciphers tls-session-cache-size
    tls-session-cache-timeout tls-session-caching`,
  ),
  unnecessary(
    'Torc always applies the strictest value',
    `enable-module-command enable-protected-configs hide-user-data-from-log lua-enable-deprecated-api
    lua-enable-insecure-api sanitize-dump-payload`,
  ),
  unnecessary(
    'Torc logs to standard error or to `logfile`, in its own format',
    `syslog-enabled syslog-facility syslog-ident always-show-logo ignore-warnings log-timestamp-format
    crash-log-enabled crash-memcheck-enabled debug-context enable-debug-assert use-exit-on-panic watchdog-period`,
  ),
  unnecessary(
    "Torc's statistics are not configurable; `--metrics-port` serves more of them",
    `commandlog-large-reply-max-len commandlog-large-request-max-len commandlog-reply-larger-than
    commandlog-request-larger-than key-memory-histograms latency-tracking latency-tracking-info-percentiles
    slowlog-entry-max-argc slowlog-entry-max-string-len`,
  ),
  unnecessary(
    'it configures a feature that Torc does not have',
    `extended-redis-compatibility locale-collate lua-replicate-commands mptcp rdma-bind rdma-completion-vector
    rdma-rx-size stream-idmp-duration stream-idmp-maxsize vset-force-single-threaded-execution`,
  ),
];

export const DIRECTIVE_ROWS: readonly DirectiveRow[] = [...APPLIED, ...REFUSED, ...UNNECESSARY];

export const DIRECTIVES: ReadonlyMap<string, DirectiveRow> = new Map(
  DIRECTIVE_ROWS.flatMap((row) => namesOf(row).map((name) => [name, row] as const)),
);

export function namesOf({ names }: DirectiveRow): readonly string[] {
  return names.split(/\s+/);
}

type Conversion = Pick<AppliedRow, 'note' | 'isPath' | 'convert'>;

function applied(names: string, setting: string, conversion: Conversion = {}): AppliedRow {
  return { treatment: 'applied', names, setting, ...conversion };
}

function refused(names: string, advice: string, unless?: Harmless): RefusedRow {
  return { treatment: 'refused', names, advice, ...(unless && { unless }) };
}

function unnecessary(reason: string, names: string): UnnecessaryRow {
  return { treatment: 'unnecessary', names, reason };
}

function only(harmless: string): Harmless {
  return { text: `\`${harmless}\``, test: (value) => value === harmless };
}

function capped(max: number, show: (amount: number) => string): Conversion {
  return {
    note: `At most ${show(max)}; a larger value is lowered, with a warning.`,
    convert(value, { warn }) {
      if (!/^\d/.test(value) || parseSize(value, 0, Number.MAX_SAFE_INTEGER) <= max) return value;
      warn(`lowered to Torc's maximum, ${show(max)}`);
      return show(max);
    },
  };
}

function lookUp(value: string, choices: Readonly<Record<string, string>>): string {
  const found = new Map(Object.entries(choices)).get(value.toLowerCase());
  if (found === undefined) throw new InvalidArgumentError(`expected one of ${Object.keys(choices).join(', ')}`);
  return found;
}
