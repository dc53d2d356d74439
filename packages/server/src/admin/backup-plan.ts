/** The JSON reply of TORC.BACKUP PLAN: what a backup must read, and what a restore must know about its target. */
import type { ConflictRule } from '@torc/base/record/fate';
import { type DatabaseStatus, type Layout, standaloneDatabases } from '@torc/node/admin/database-api';
import type { TorcNode } from '@torc/node/node';
import type { RingHost } from './ring-host.ts';
import { type Share, shareOf } from '../backup/share.ts';

export interface PlannedDatabase {
  readonly db: number;
  readonly name: string;
  readonly conflict: ConflictRule;
  /** Null on a standalone node. */
  readonly layout: Layout | null;
  /** An estimate. */
  readonly keys: number;
}

export interface PlannedShare extends Share {
  /** The client address of the partition's leader, if it is known and is another node. */
  readonly leader?: { readonly host: string; readonly port: number };
}

export interface Plan {
  /** Null on a standalone node. */
  readonly clusterId: string | null;
  readonly databases: readonly PlannedDatabase[];
  readonly shares: readonly PlannedShare[];
  /** The number of undelivered hints, by the name of each member that has any. */
  readonly hints: Readonly<Record<string, number>>;
  /** The members that did not report their hints. */
  readonly unreachable: readonly string[];
}

export function standalonePlan(node: TorcNode): Plan {
  const databases = standaloneDatabases(node).map((status) => ({ ...plannedDatabase(node, status), layout: null }));
  return { clusterId: null, databases, shares: [shareOf(node, 0)], hints: {}, unreachable: [] };
}

export async function ringPlan(node: TorcNode, host: RingHost, isTls: boolean): Promise<Plan> {
  const { ring } = host;
  const member = node.member as NonNullable<TorcNode['member']>;
  const [statuses, reports] = await Promise.all([ring.databases.list(), member.databases.collect()]);
  const hints: Record<string, number> = {};
  const unreachable: string[] = [];
  for (const [actor, report] of reports) {
    if (typeof report === 'string') unreachable.push(ring.nameOf(actor));
    else if (report.hints > 0) hints[ring.nameOf(actor)] = report.hints;
  }
  const shares = [...member.leaders.partitions.all()].map(({ partition }): PlannedShare => {
    const actor = member.router.routes.to(partition) ?? ring.actor;
    const place = actor === ring.actor ? undefined : host.placeOf(ring.nameOf(actor));
    const port = isTls ? place?.tlsPort : place?.respPort;
    return { ...shareOf(node, partition), ...(place && port !== undefined && { leader: { host: place.host, port } }) };
  });
  return {
    clusterId: ring.clusterId,
    databases: statuses.map((status) => plannedDatabase(node, status)),
    shares: shares.filter(({ databases }) => databases.length > 0),
    hints,
    unreachable,
  };
}

function plannedDatabase({ buckets }: TorcNode, { db, name, layout, keys }: DatabaseStatus): PlannedDatabase {
  const conflict = buckets.find((bucket) => bucket.db === db)?.conflict ?? 'latest';
  return { db, name, conflict, layout, keys: keys ?? 0 };
}
