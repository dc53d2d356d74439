/** The sections of INFO. Fields use Redis's names where an equivalent exists. Torc's own fields are under `# Torc`. */
import type { BudgetStatus } from '@torc/node/eviction/budget';
import type { NodeStats, TorcNode } from '@torc/node/node';
import { REDIS_VERSION } from '../../scripting/lua/redis-library.ts';
import type { AdminRingAccess } from '../admin-ring.ts';
import type { AdminCall, AdminCommandServices } from '../admin-server.ts';
import { BUILT_IN_MODULES } from '../built-in-modules.ts';
import { withTlsPortsIfClientUsesTls } from '../cluster/client-addresses.ts';
import { clusterInfoFields } from '../cluster/cluster-view.ts';
import { sentinelInfo, sentinelView } from '../sentinel/sentinel-view.ts';
import { availabilityZone, type ServerMode, serverMode } from '../server-mode.ts';
import type { CommandCallStats } from './command-stats.ts';

export interface InfoSection {
  readonly title: string;
  /** Whether INFO omits this section by default. It is then shown only when requested by name or with `INFO all`. */
  readonly isExtra?: boolean;
  /** A list has a line for each of its items. */
  readonly fields: Readonly<Record<string, string | number | readonly string[]>>;
}

/** The sections that the Sentinel port shares with the client port. */
const SENTINEL_SECTIONS: readonly string[] = ['Server', 'Clients', 'Stats', 'CPU'];

export function infoSections(call: AdminCall, keysByDb: ReadonlyMap<number, number>): readonly InfoSection[] {
  const mode = serverMode(call);
  const sections = nodeSections(call, mode, keysByDb);
  if (mode !== 'sentinel') return sections;
  const shared = sections.filter(({ title }) => SENTINEL_SECTIONS.includes(title));
  return [...shared, { title: 'Sentinel', fields: sentinelInfo(sentinelView(call)) }];
}

function nodeSections(
  call: AdminCall,
  mode: ServerMode,
  keysByDb: ReadonlyMap<number, number>,
): readonly InfoSection[] {
  const { node, server: info, ringHost: host } = call;
  const figures = node.figures();
  const uptimeSeconds = Math.max(0, Math.floor((node.wallMs() - info.startedWallMs) / 1000));
  const { os, archBits } = info.platform();
  const zone = availabilityZone(info);
  const cluster = host && mode === 'cluster' && clusterInfoFields(host, 0, node.levels.of(0).write);
  return [
    {
      title: 'Server',
      fields: {
        redis_version: REDIS_VERSION,
        torc_version: info.version,
        redis_mode: mode,
        os,
        arch_bits: archBits,
        process_id: info.processId(),
        run_id: info.runId,
        tcp_port: info.port,
        server_time_usec: node.wallMs() * 1000,
        uptime_in_seconds: uptimeSeconds,
        uptime_in_days: Math.floor(uptimeSeconds / 86400),
        ...(zone !== undefined && { availability_zone: zone }),
      },
    },
    { title: 'Clients', fields: clientFields(info) },
    { title: 'Memory', fields: memoryFields(info, figures) },
    {
      title: 'Persistence',
      fields: {
        loading: 0,
        aof_enabled: 1,
        aof_rewrite_in_progress: 0,
        aof_rewrite_scheduled: 0,
        aof_last_bgrewrite_status: 'ok',
        aof_last_write_status: figures.engine.diskFull ? 'err' : 'ok',
        aof_current_size: node.engine.freezer.activeLogBytes,
        rdb_changes_since_last_save: info.saves.changesSinceLast,
        rdb_bgsave_in_progress: info.saves.isRunning ? 1 : 0,
        rdb_last_save_time: Math.floor(info.saves.lastMs / 1000),
        rdb_last_bgsave_status: info.saves.lastSucceeded ? 'ok' : 'err',
      },
    },
    { title: 'Stats', fields: statsFields(info) },
    { title: 'Replication', fields: replicationFields(host && withTlsPortsIfClientUsesTls(call, host)) },
    { title: 'CPU', fields: cpuFields(info) },
    { title: 'Modules', fields: { module: BUILT_IN_MODULES.map(({ name, ver }) => `name=${name},ver=${ver}`) } },
    { title: 'Commandstats', isExtra: true, fields: commandStats(info) },
    { title: 'Latencystats', isExtra: true, fields: latencyStats(info) },
    { title: 'Errorstats', fields: errorStats(info) },
    { title: 'Cluster', fields: cluster || { cluster_enabled: 0 } },
    { title: 'Keyspace', fields: keyspace(node, keysByDb) },
    torcSection(node, figures, info, host),
  ];
}

/** Updates the peaks and rates. Call it about once a second. */
export function sampleInfo(info: AdminCommandServices): void {
  const { inputBytes, outputBytes } = info.traffic;
  info.usedBytes();
  info.samples.sampleBudget(info.node.evictor);
  info.samples.sample(info.clock.monotonicMs(), { commands: info.totalCommands, inputBytes, outputBytes });
}

/** The bytes of keys and values in memtables and caches. */
export function dataInMemoryBytes({ engine: { memtableUsedBytes, memory } }: NodeStats): number {
  return memtableUsedBytes + memory.recordCacheBytes + memory.blockCacheBytes;
}

/**
 * `connected_slaves` is a count that WAIT can reach for any key, because Redisson waits for that many replicas with
 * each lock. Monitors expect as many `slaveN` lines, and subtract their offsets from the master's.
 */
function replicationFields(host: AdminRingAccess | undefined): InfoSection['fields'] {
  const followers = host === undefined ? [] : followerLines(host);
  return {
    role: 'master',
    connected_slaves: followers.length,
    ...Object.fromEntries(followers.map((line, at) => [`slave${at}`, line])),
    master_failover_state: 'no-failover',
    master_repl_offset: 0,
  };
}

function followerLines(host: AdminRingAccess): string[] {
  const { ring } = host;
  const replicas = ring.replicaCounter.fewestReachableReplicas;
  const leader = replicas.includes(ring.actor) ? ring.actor : replicas[0];
  return replicas
    .filter((actor) => actor !== leader)
    .map((actor) => host.placeOf(ring.nameOf(actor)))
    .map((place) => `ip=${place?.host ?? '?'},port=${place?.respPort ?? 0},state=online,offset=0,lag=0`);
}

function cpuFields(info: AdminCommandServices): InfoSection['fields'] {
  const { system, user } = info.cpuSeconds();
  return {
    used_cpu_sys: system.toFixed(3),
    used_cpu_user: user.toFixed(3),
    used_cpu_sys_children: '0.000',
    used_cpu_user_children: '0.000',
  };
}

function clientFields(info: AdminCommandServices): InfoSection['fields'] {
  return {
    connected_clients: info.connections(),
    maxclients: info.maxConnections,
    blocked_clients: info.blockedClients + info.suspendedClients(),
    pubsub_clients: info.node.broker.subscriptions.subscribers,
    tracking_clients: info.tracker.clientCount,
  };
}

/** With a `maxmemory`, `used_memory` is the data that count against it, because alerts divide one by the other. */
function memoryFields(info: AdminCommandServices, figures: NodeStats): InfoSection['fields'] {
  const [processBytes, residentBytes] = [info.usedBytes(), info.residentBytes()];
  const budget = info.samples.sampleBudget(info.node.evictor);
  const { usedBytes, peakBytes } = budget ?? { usedBytes: processBytes, peakBytes: info.peakUsedBytes() };
  const { cache, libraries } = info.scripts;
  return {
    ...sizeFields('used_memory', usedBytes),
    ...sizeFields('used_memory_peak', peakBytes),
    used_memory_peak_perc: `${((100 * usedBytes) / Math.max(1, peakBytes)).toFixed(2)}%`,
    ...sizeFields('used_memory_rss', residentBytes),
    used_memory_dataset: budget?.usedBytes ?? dataInMemoryBytes(figures),
    ...sizeFields('total_system_memory', info.systemBytes()),
    torc_process_memory: processBytes,
    mem_fragmentation_ratio: (residentBytes / processBytes).toFixed(2),
    mem_fragmentation_bytes: residentBytes - processBytes,
    mem_clients_normal: info.inputMemory.bytes + info.outputMemory.bytes + info.inboxes.bytes,
    ...sizeFields('used_memory_scripts', cache.sizeBytes),
    ...sizeFields('used_memory_lua', cache.sizeBytes),
    number_of_cached_scripts: cache.count,
    number_of_functions: libraries.all.reduce((sum, { functions }) => sum + functions.length, 0),
    number_of_libraries: libraries.all.length,
    ...Object.fromEntries(figures.eviction.budgets.flatMap(budgetFields)),
  };
}

/**
 * Returns the INFO fields of one budget. A database's own policy does not appear in `maxmemory_policy`, because job
 * queue libraries print a warning unless that field is `noeviction`.
 */
function budgetFields({ db, maxBytes, policy, liveBytes }: BudgetStatus): [string, string | number][] {
  if (db !== null) return [[`torc_cache_db${db}`, `maxmemory=${maxBytes},policy=${policy},used=${liveBytes ?? 0}`]];
  const fields = { ...sizeFields('maxmemory', maxBytes), maxmemory_policy: policy };
  return Object.entries(liveBytes === null ? fields : { ...fields, torc_maxmemory_used: liveBytes });
}

function sizeFields(name: string, bytes: number): InfoSection['fields'] {
  return { [name]: bytes, [`${name}_human`]: humanSize(bytes) };
}

/** Formats a size as Redis does: `1.50M`. */
function humanSize(bytes: number): string {
  const power = Math.min(Math.floor(Math.log2(Math.max(bytes, 1)) / 10), 4);
  return power === 0 ? `${bytes}B` : `${(bytes / 1024 ** power).toFixed(2)}${'KMGT'.charAt(power - 1)}`;
}

/** The fields that count from the start of the node, and that INFO shows since the last CONFIG RESETSTAT. */
export function resettableInfoCounters(info: AdminCommandServices): Record<string, number> {
  return {
    total_connections_received: info.totalConnections,
    total_commands_processed: info.totalCommands,
    total_net_input_bytes: info.traffic.inputBytes,
    total_net_output_bytes: info.traffic.outputBytes,
    rejected_connections: info.refusedConnections,
    expired_keys: info.node.figures().expiredKeys,
    evicted_keys: info.node.evictor.status().evictedKeys,
    client_output_buffer_limit_disconnections: info.inboxes.evictions,
    evicted_clients: info.inputMemory.evictions + info.outputMemory.evictions,
  };
}

function statsFields(info: AdminCommandServices): InfoSection['fields'] {
  const { errorReplies, totalsAtReset } = info.stats;
  const { rates } = info.samples;
  const denied = info.access.log.totals;
  const topics = info.node.broker.subscriptions.localTopics;
  const totals = Object.entries(resettableInfoCounters(info)).map(
    ([name, total]) => [name, total - (totalsAtReset[name] ?? 0)] as const,
  );
  return {
    ...Object.fromEntries(totals),
    instantaneous_ops_per_sec: Math.round(rates.commands),
    instantaneous_input_kbps: (rates.inputBytes / 1024).toFixed(2),
    instantaneous_output_kbps: (rates.outputBytes / 1024).toFixed(2),
    latest_fork_usec: 0,
    total_error_replies: errorReplies,
    keyspace_hits: info.stats.keyspaceHits,
    keyspace_misses: info.stats.keyspaceMisses,
    pubsub_channels: topics.channel,
    pubsub_patterns: topics.pattern,
    pubsubshard_channels: topics.shard,
    tracking_total_keys: info.tracker.keys.keyCount,
    tracking_total_items: info.tracker.keys.entryCount,
    tracking_total_prefixes: info.tracker.prefixes.size,
    acl_access_denied_auth: denied.auth,
    acl_access_denied_cmd: denied.command,
    acl_access_denied_key: denied.key,
    acl_access_denied_channel: denied.channel,
    acl_access_denied_db: denied.database,
  };
}

function commandStats({ stats }: AdminCommandServices): Record<string, string> {
  const fields: Record<string, string> = {};
  for (const [{ name }, { calls, timeUs, failed, rejected }] of stats.counts) {
    const perCall = calls === 0 ? 0 : timeUs / calls;
    fields[`cmdstat_${name}`] =
      `calls=${calls},usec=${Math.round(timeUs)},usec_per_call=${perCall.toFixed(2)},rejected_calls=${rejected},failed_calls=${failed}`;
  }
  return fields;
}

/** The percentiles are upper bounds in microseconds, taken from the histogram buckets. */
function latencyStats({ stats }: AdminCommandServices): Record<string, string> {
  const fields: Record<string, string> = {};
  for (const [{ name }, counts] of stats.counts) {
    if (counts.timedCalls === 0) continue;
    const shares = [50, 99, 99.9].map((percent) => `p${percent}=${percentileUs(counts, percent)}`);
    fields[`latency_percentiles_usec_${name}`] = shares.join(',');
  }
  return fields;
}

function percentileUs({ timedCalls, histogram }: CommandCallStats, percent: number): number {
  let sum = 0;
  for (let i = 0; i < histogram.length; i += 1) {
    sum += histogram[i] as number;
    if (sum >= (timedCalls * percent) / 100) return 2 ** i;
  }
  return 2 ** histogram.length;
}

function errorStats({ stats }: AdminCommandServices): Record<string, string> {
  return Object.fromEntries([...stats.errors].map(([code, count]) => [`errorstat_${code}`, `count=${count}`]));
}

/** The fields that Redis does not have. */
function torcSection(
  node: TorcNode,
  { engine }: NodeStats,
  info: AdminCommandServices,
  host: AdminRingAccess | undefined,
): InfoSection {
  return {
    title: 'Torc',
    fields: {
      torc_boot: node.identity.boot,
      torc_actor: node.identity.actor,
      torc_durable_batch: node.engine.durableBatch,
      torc_sync_p99_ms: engine.syncP99Ms.toFixed(3),
      torc_read_p99_ms: engine.readP99Ms.toFixed(3),
      torc_memory_budget_bytes: engine.memoryBytes,
      torc_memtable_used_bytes: engine.memtableUsedBytes,
      torc_memtable_held_bytes: engine.memtableHeldBytes,
      torc_frozen_memtables: engine.frozenMemtables,
      torc_runs: engine.runs,
      torc_tables: engine.tables,
      torc_table_bytes: engine.tableBytes,
      torc_log_written_bytes: engine.logBytes,
      torc_flushed_bytes: engine.flushedBytes,
      torc_compaction_steps: engine.compactionSteps,
      torc_compacted_bytes: engine.compactedOutBytes,
      torc_block_cache_bytes: engine.memory.blockCacheBytes,
      torc_block_cache_hits: engine.blockCacheHits,
      torc_block_cache_misses: engine.blockCacheMisses,
      torc_record_cache_bytes: engine.memory.recordCacheBytes,
      torc_record_cache_hits: engine.recordCacheHits,
      torc_record_cache_misses: engine.recordCacheMisses,
      torc_block_reads: engine.blockReads,
      torc_damaged_ranges: engine.damagedRanges,
      torc_disk_full: engine.diskFull ? 1 : 0,
      torc_unfinished_input_bytes: info.inputMemory.bytes,
      torc_unfinished_input_cut: info.inputMemory.evictions,
      torc_unsent_reply_bytes: info.outputMemory.bytes,
      torc_unsent_reply_cut: info.outputMemory.evictions,
      torc_protocol_errors: info.protocolErrors,
      torc_connections_waiting: info.waitingConnections(),
      ...pubsubFields(info),
      ...tlsFields(info),
      ...(host === undefined ? {} : ringFields(host)),
    },
  };
}

function pubsubFields({ inboxes, node: { broker } }: AdminCommandServices): InfoSection['fields'] {
  return {
    torc_pubsub_published: broker.counts.published,
    torc_pubsub_delivered: broker.counts.delivered,
    torc_pubsub_dropped_for_peers: broker.counts.droppedForPeers,
    torc_pubsub_dropped_from_peers: broker.counts.droppedFromPeers,
    torc_pubsub_dropped_events: broker.counts.droppedEvents,
    torc_pubsub_unread_bytes: inboxes.bytes,
  };
}

function tlsFields(info: AdminCommandServices): InfoSection['fields'] {
  const days = info.certificateDays();
  if (days === undefined) return {};
  return {
    torc_tls_port: info.tlsPort ?? 0,
    torc_tls_handshakes_failed: info.failedHandshakes(),
    torc_tls_certificate_days: days.certificateDays,
    ...(days.authorityDays !== undefined && { torc_tls_authority_days: days.authorityDays }),
  };
}

function ringFields({ ring }: AdminRingAccess): InfoSection['fields'] {
  return {
    torc_cluster_id: ring.clusterId,
    torc_node: ring.nameOf(ring.actor),
    torc_epoch: ring.epoch,
    torc_members: ring.members.length,
    torc_members_up: ring.members.filter(({ actor }) => !ring.isDown(actor)).length,
  };
}

function keyspace(node: TorcNode, keysByDb: ReadonlyMap<number, number>): Record<string, string> {
  const fields: Record<string, string> = {};
  for (const [db, keys] of keysByDb) {
    const { expiring, averageTtlMs } = node.expiryCensus.of(db);
    if (keys > 0) fields[`db${db}`] = `keys=${keys},expires=${expiring},avg_ttl=${averageTtlMs}`;
  }
  return fields;
}
