/**
 * Aggregates and formats the nodes' access statistics for `torc hot`. The JSON field names are a released interface.
 */
import { placementClassIndexOf, indexInPlacementClass, type HotSpotReport } from '@torc/server/status';
import { toJsonBytes, type JsonTextOrHexBytes, quoteBytes } from '@torc/server/bytes-text';
import { type Cell, numericCell, renderTable } from '../table.ts';

export interface PartitionLeaders {
  readonly name: string;
  /** The name of each partition's leader, if known. */
  readonly leaders: readonly (string | undefined)[];
}

interface Place {
  readonly placementClass?: string | undefined;
  readonly partition?: number | undefined;
  readonly leader?: string | undefined;
}

/** All rates are per second. */
export interface RingAccessStats {
  /**
   * The load of each node. `asked` is the rate of commands from the node's own clients. `led` is the rate of accesses
   * to the partitions that the node leads, excluding reads that any replica may serve.
   */
  readonly nodes: readonly { readonly node: string; readonly asked: number; readonly led: number }[];
  readonly partitions: readonly (Place & Omit<HotSpotReport['partitions'][number], 'partition'> & { share: number })[];
  readonly keys: readonly (Place & {
    readonly db: number;
    readonly key: JsonTextOrHexBytes;
    readonly accesses: number;
  })[];
  /** Members that sent no statistics, with the reason. The totals exclude their clients' traffic. */
  readonly unknown: Readonly<Record<string, string>>;
}

/** `reports` maps each node to its report, or to the reason why there is none. */
export function aggregateAccessStats(
  reports: ReadonlyMap<string, HotSpotReport | string>,
  classes: readonly PartitionLeaders[],
  count: number,
): RingAccessStats {
  const told = [...reports].flatMap(([node, report]) => (typeof report === 'string' ? [] : [{ node, ...report }]));
  const placeOf = (number: number | undefined): Place => {
    const placed = number === undefined ? undefined : classes[placementClassIndexOf(number)];
    const partition = indexInPlacementClass(number ?? 0);
    return placed === undefined ? {} : { placementClass: placed.name, partition, leader: placed.leaders[partition] };
  };
  const allPartitions = told.flatMap((report) => report.partitions);
  const total = sum(allPartitions, accessesOf);
  const partitions = groups(allPartitions, ({ partition }) => partition).map((same) => ({
    ...placeOf(same[0].partition),
    writes: sum(same, ({ writes }) => writes),
    reads: sum(same, ({ reads }) => reads),
    copyReads: sum(same, ({ copyReads }) => copyReads),
    share: Math.round((1000 * sum(same, accessesOf)) / total) / 1000 || 0,
    steeredTo: same[0].steeredTo,
  }));
  const allKeys = told.flatMap((report) => report.keys);
  const keys = groups(allKeys, ({ db, hex }) => `${db} ${hex}`).map((same) => ({
    db: same[0].db,
    key: toJsonBytes(Buffer.from(same[0].hex, 'hex')),
    accesses: sum(same, ({ accesses }) => accesses),
    ...placeOf(same[0].partition),
  }));
  const ledBy = (node: string): number =>
    sum(partitions, ({ leader, reads, writes }) => (leader === node ? reads + writes : 0));
  return {
    nodes: told.map(({ node, commands }) => ({ node, asked: commands, led: ledBy(node) })),
    partitions: partitions.sort((a, b) => accessesOf(b) - accessesOf(a)).slice(0, count),
    keys: keys.sort((a, b) => b.accesses - a.accesses).slice(0, count),
    unknown: Object.fromEntries([...reports].flatMap(([node, why]) => (typeof why === 'string' ? [[node, why]] : []))),
  };
}

export function accessStatsText({ nodes, partitions, keys, unknown }: RingAccessStats): string {
  const hasClasses = new Set(partitions.map(({ placementClass }) => placementClass)).size > 1;
  const nameOf = ({ placementClass, partition }: Place): Cell =>
    hasClasses ? `${placementClass}/${partition}` : partition;
  const isRing = partitions.length > 0;
  const tables = [
    nodes.map(({ node, asked, led }) => ({
      NODE: node,
      'CLIENT COMMANDS/S': rate(asked),
      ...(isRing && { 'ACCESSES AS LEADER/S': rate(led) }),
    })),
    partitions.map((one) => ({
      PARTITION: nameOf(one),
      SHARE: numericCell(`${(100 * one.share).toFixed(1)} %`),
      'WRITES/S': rate(one.writes),
      'LEADER READS/S': rate(one.reads),
      'REPLICA READS/S': rate(one.copyReads),
      LEADER: one.leader !== undefined && one.leader === one.steeredTo ? `${one.leader} (chosen for load)` : one.leader,
    })),
    keys.map((one) => ({
      'ACCESSES/S': rate(one.accesses),
      DB: one.db,
      ...(isRing && { PARTITION: nameOf(one) }),
      KEY: quoteBytes(typeof one.key === 'string' ? Buffer.from(one.key) : Buffer.from(one.key.hex, 'hex')),
    })),
  ];
  const notes = Object.entries(unknown).map(
    ([node, why]) => `Traffic from the clients of ${node} is not included: ${why}\n`,
  );
  if (nodes.every(({ asked }) => asked === 0)) notes.push('Few or no keys were accessed in the last few seconds.\n');
  return [...tables.map(renderTable), notes.join('')].filter((text) => text !== '').join('\n');
}

function accessesOf({ writes, reads, copyReads }: Omit<HotSpotReport['partitions'][number], 'partition'>): number {
  return writes + reads + copyReads;
}

function rate(perSecond: number): Cell {
  return numericCell(
    perSecond > 0 && perSecond < 10 ? perSecond.toFixed(1) : Math.round(perSecond).toLocaleString('en'),
  );
}

/** Sums the items' values and rounds the total to one decimal place, the precision of the nodes' reports. */
function sum<T>(items: readonly T[], valueOf: (item: T) => number): number {
  return Math.round(10 * items.reduce((total, item) => total + valueOf(item), 0)) / 10;
}

function groups<T>(items: readonly T[], nameOf: (item: T) => string | number): [T, ...T[]][] {
  return [...Map.groupBy(items, nameOf).values()] as [T, ...T[]][];
}
