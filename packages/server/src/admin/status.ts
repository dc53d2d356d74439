/** TORC.STATUS: this node's state and its view of the ring, as JSON. Used by `torc status` and `torc ring`. */
import type { MemberAddress } from '@torc/base/address';
import type { Level } from '@torc/base/consistency-level';
import { asciiJsonOf } from '@torc/base/json-text';
import { withTlsPortsIfClientUsesTls } from '@torc/commands/admin/cluster/client-addresses';
import type { AdminRingAccess } from '@torc/commands/admin/admin-ring';
import type { AdminCommandServices } from '@torc/commands/admin/admin-server';
import { DEFAULT_CROSS_SLOT_TRANSACTION_MODE } from '@torc/commands/ring-access';
import type { TorcNode } from '@torc/node/node';
import { finishedRestoreOf, unfinishedRestoreOf } from '../backup/unfinished-restore.ts';
import { totalBytesOf } from '../directory/disk-space.ts';
import type { NodeStatus } from '../status.ts';
import type { ServerCommandTableRow, ServerInfo } from './server-info.ts';

/** Incremented when a field changes its meaning. */
const STATUS_VERSION = 1;

const COUNT_NAMES = ['one', 'two', 'three'];

export const torcStatusCommand: ServerCommandTableRow = {
  name: 'torc.status',
  flags: ['stale'],
  since: '0.1.0',
  summary: 'Returns the status of this node and its view of the ring, as JSON.',
  complexity: 'O(M) with M members',
  run(call): void {
    const { reply, node, server, ringHost: host } = call;
    const status = nodeStatusOf(node, server, host && withTlsPortsIfClientUsesTls(call, host));
    const readsAllKeys = (db: number): boolean => call.session.visibleKeys(db) === undefined;
    reply.verbatim(asciiJsonOf(withVisiblePrefixes(status, readsAllKeys)));
  },
};

type MemoryAndDiskUsage = Required<Pick<NodeStatus, 'residentBytes' | 'space'>>;

/** Measuring `sizes` examines every file, so frequent callers pass recent ones. */
export function nodeStatusOf(
  node: TorcNode,
  info: ServerInfo,
  host: AdminRingAccess | undefined,
  sizes: MemoryAndDiskUsage = { residentBytes: info.residentBytes(), space: info.diskSpace.measure() },
): NodeStatus {
  const { engine, cacheDiskLimitBytes } = node.figures();
  const feedCuts = node.feeds.spaceGuard.recentCuts;
  const tls = info.certificateDays();
  const unindexedScans = node.unindexedScans.databases;
  const [unfinishedRestore, finishedRestore] = [unfinishedRestoreOf(node.engine), finishedRestoreOf(node.engine)];
  const status = {
    statusVersion: STATUS_VERSION,
    version: info.version,
    processId: info.processId(),
    ...(info.machineId !== undefined && { machineId: info.machineId }),
    boot: node.identity.boot,
    uptimeSeconds: Math.max(0, Math.floor((node.wallMs() - info.startedWallMs) / 1000)),
    connections: info.connections(),
    ...sizes,
    diskBytes: totalBytesOf(sizes.space),
    saves: info.saves.status(),
    ...(unfinishedRestore && { unfinishedRestore }),
    ...(finishedRestore && { finishedRestore }),
    maxValueBytes: node.limits.valueBytes,
    engine: {
      keys: node.keyCount,
      tables: engine.tables,
      runs: engine.runs,
      tableBytes: engine.tableBytes,
      memoryBytes: engine.memoryBytes,
      memtableUsedBytes: engine.memtableUsedBytes,
      syncP99Ms: engine.syncP99Ms,
      pendingSyncMs: engine.pendingSyncMs,
      ...(engine.slowSyncs && { slowSyncs: engine.slowSyncs }),
      readP99Ms: engine.readP99Ms,
      damagedRanges: engine.damagedRanges,
      isDiskFull: engine.diskFull,
      ...(engine.keyIndexes.length > 0 && { keyIndexes: engine.keyIndexes }),
      ...(unindexedScans.length > 0 && { unindexedScans }),
      ...(feedCuts.length > 0 && { feedCuts }),
      ...(cacheDiskLimitBytes !== undefined && { cacheDiskLimitBytes }),
    },
    timeMs: node.wallMs(),
    clockAheadMs: node.clockAheadMs(),
    waiting: Object.fromEntries(Object.entries(info.waitingCommands()).filter(([, count]) => count > 0)),
    ...(tls && { tls }),
    ...crossSlotFieldOf(info),
  };
  if (host === undefined) return status;
  const ring = host.ring.status();
  const places = placesOf(host, ring.members);
  const changes = host.ring.growth.list().filter(({ endedMs }) => endedMs === null);
  return { ...status, flags: sharedFlagsOf(node, info, host), places, ring, ...(changes.length > 0 && { changes }) };
}

function placesOf(host: AdminRingAccess, members: readonly { readonly node: string }[]): Record<string, MemberAddress> {
  const places: Record<string, MemberAddress> = {};
  for (const { node } of members) {
    const place = host.placeOf(node);
    if (place !== undefined) places[node] = { host: place.host, respPort: place.respPort, peerPort: place.peerPort };
  }
  return places;
}

function sharedFlagsOf(node: TorcNode, info: ServerInfo, host: AdminRingAccess): Record<string, string> {
  const { levels, limits } = node;
  const nameOf = (level: Level): string => (typeof level === 'number' && COUNT_NAMES[level - 1]) || String(level);
  return {
    'read-level': nameOf(levels.ofNode.read),
    'write-level': nameOf(levels.ofNode.write),
    'multi-over-slots': host.multiOverSlots ?? DEFAULT_CROSS_SLOT_TRANSACTION_MODE,
    'sync-every': info.sync === 'always' ? '0' : 'above 0',
    'max-value-bytes': String(limits.valueBytes),
  };
}

function withVisiblePrefixes(status: NodeStatus, isVisible: (db: number) => boolean): NodeStatus {
  const { ring } = status;
  if (ring?.contendedKeys === undefined) return status;
  const contendedKeys = ring.contendedKeys.map(({ db, prefix }) => ({ db, prefix: isVisible(db) ? prefix : null }));
  return { ...status, ring: { ...ring, contendedKeys } };
}

function crossSlotFieldOf({ clock, stats }: AdminCommandServices): Pick<NodeStatus, 'crossSlotError'> {
  if (stats.lastCrossSlotError === undefined) return {};
  const { command, monotonicMs } = stats.lastCrossSlotError;
  const ageMs = Math.round(clock.monotonicMs() - monotonicMs);
  return { crossSlotError: { command: command.name.replace('|', ' ').toUpperCase(), ageMs } };
}
