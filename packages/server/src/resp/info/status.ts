/** What TORC.STATUS tells: one node, and the ring as it sees it. `torc status` and `torc ring` are made of it. */
import type { RingStatus } from '@torc/node/api/ring-status';
import type { TorcNode } from '@torc/node/node';
import type { ServerInfo } from '../server-info.ts';
import type { MemberAddress, RingHost } from '../ring/ring-host.ts';

/** Raised when a field changes its meaning. */
const STATUS_VERSION = 1;

export interface EngineStatus {
  readonly keys: number;
  readonly tables: number;
  readonly runs: number;
  readonly tableBytes: number;
  readonly memoryBytes: number;
  readonly memtableUsedBytes: number;
  readonly syncP99Ms: number;
  readonly readP99Ms: number;
  readonly damagedRanges: number;
  readonly isDiskFull: boolean;
}

export interface Status {
  readonly statusVersion: number;
  readonly version: string;
  readonly processId: number;
  readonly boot: number;
  readonly uptimeSeconds: number;
  readonly connections: number;
  readonly residentBytes: number;
  /** The room that the data directory takes on the disk, the log among it; older nodes do not say. */
  readonly diskBytes?: number;
  readonly engine: EngineStatus;
  /** By the clock that expiry is judged by: ms since 1970. Not there from an older node. */
  readonly timeMs?: number;
  /** How far that clock is ahead of the machine's, which has been set back. */
  readonly clockAheadMs?: number;
  /** Where the members are, by their names; on a ring. */
  readonly places?: Readonly<Record<string, MemberAddress>>;
  /** Not there on a node that is alone. */
  readonly ring?: RingStatus;
}

export function statusOf(node: TorcNode, info: ServerInfo, host: RingHost | undefined): Status {
  const { engine, keysByDb } = node.figures();
  const status = {
    statusVersion: STATUS_VERSION,
    version: info.version,
    processId: info.processId(),
    boot: node.identity.boot,
    uptimeSeconds: Math.max(0, Math.floor((node.wallMs() - info.startedWallMs) / 1000)),
    connections: info.connections(),
    residentBytes: info.residentBytes(),
    diskBytes: info.diskBytes(),
    engine: {
      keys: [...keysByDb.values()].reduce((sum, keys) => sum + keys, 0),
      tables: engine.tables,
      runs: engine.runs,
      tableBytes: engine.tableBytes,
      memoryBytes: engine.memoryBytes,
      memtableUsedBytes: engine.memtableUsedBytes,
      syncP99Ms: engine.syncP99Ms,
      readP99Ms: engine.readP99Ms,
      damagedRanges: engine.damagedRanges,
      isDiskFull: engine.diskFull,
    },
    timeMs: node.wallMs(),
    clockAheadMs: node.clockAheadMs(),
  };
  if (host === undefined) return status;
  const ring = host.ring.status();
  const places: Record<string, MemberAddress> = {};
  for (const { node: name } of ring.members) {
    const place = host.placeOf(name);
    if (place !== undefined) {
      places[name] = { host: place.host, respPort: place.respPort, peerPort: place.peerPort };
    }
  }
  return { ...status, places, ring };
}
