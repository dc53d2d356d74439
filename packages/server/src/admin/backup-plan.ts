/** The JSON reply of TORC.BACKUP PLAN: what a backup must read, and what a restore must know about its target. */
import type { ConflictRule } from '@torc/base/record/visibility';
import { memberOf, type RingMember } from '@torc/control/member';
import { type DatabaseStatus, type ShardingLayout, standaloneDatabases } from '@torc/control/status/database-status';
import type { TorcNode } from '@torc/node/node';
import { STATE_STORE_ID } from '@torc/storage/state-variable-ids';
import { type BackupPartition, backupPartitionOf } from '../backup/backup-partition.ts';
import { type UnfinishedRestore, unfinishedRestoreOf } from '../backup/unfinished-restore.ts';
import type { ServerRingAccess } from './server-ring-access.ts';

const PROTOCOL_OF_RECOVERY_COMMANDS = 7;

export interface BackupPlanDatabase extends Pick<DatabaseStatus, 'levels'> {
  readonly db: number;
  readonly name: string;
  readonly conflict: ConflictRule;
  /** Null on a standalone node. */
  readonly layout: ShardingLayout | null;
  /** An estimate. */
  readonly keys: number;
  /** The search indexes, if there are any. In their strings, each character stands for one byte. */
  readonly indexes?: readonly { readonly name: string; readonly args: readonly string[] }[];
}

export interface ClientAddress {
  readonly host: string;
  readonly port: number;
}

export interface BackupPlanPartition extends BackupPartition {
  /** The client address of the partition's leader, if it is known and is another node. */
  readonly leader?: ClientAddress | undefined;
  /** In a joint snapshot, the id of the part that has this share. `leader` is then the node that holds that part. */
  readonly snapshot?: string;
}

/** The reply of TORC.BACKUP SNAPSHOT. */
export interface JointSnapshotPlan {
  readonly shares: readonly BackupPlanPartition[];
  readonly pauseMs: number;
}

export interface BackupPlan {
  /** Null on a standalone node. */
  readonly clusterId: string | null;
  /** The distinct ids that TORC.BACKUP MARK has given to the members that answered. */
  readonly storeIds: readonly number[];
  /** The other members that answered. */
  readonly others: readonly ClientAddress[];
  readonly databases: readonly BackupPlanDatabase[];
  readonly shares: readonly BackupPlanPartition[];
  /** The number of undelivered hints, by the name of each member that has any. */
  readonly hints: Readonly<Record<string, number>>;
  /** The members that did not report their hints. */
  readonly unreachable: readonly string[];
  /** True for a ring, unless the member has release 0.6 and the ring has not run a command across slots. */
  readonly needsJointSnapshot?: boolean;
  /** Whether all members have the subcommands that release 0.7 added. */
  readonly hasRecoveryCommands?: boolean;
  /** As the asked node knows it. */
  readonly unfinishedRestore?: UnfinishedRestore | undefined;
}

/** The reply of TORC.EXPORT PLAN. Its `others` are all other members whose addresses are known. */
export type ExportPlan = Pick<BackupPlan, 'clusterId' | 'others' | 'shares' | 'needsJointSnapshot'>;

export function standaloneExportPlan(node: TorcNode): ExportPlan {
  return { clusterId: null, others: [], shares: [backupPartitionOf(node, 0)] };
}

export function ringExportPlan(node: TorcNode, host: ServerRingAccess, isTls: boolean): ExportPlan {
  const { leaders, ring, router } = memberOf(node) as RingMember;
  const shares = [...leaders.partitions.all()].map(({ partition }): BackupPlanPartition => {
    const leader = clientAddressOf(host, router.routes.to(partition) ?? ring.actor, isTls);
    return { ...backupPartitionOf(node, partition), leader };
  });
  return {
    clusterId: host.ring.clusterId,
    others: ring.others.flatMap((actor) => clientAddressOf(host, actor, isTls) ?? []),
    shares: shares.filter(({ databases }) => databases.length > 0),
    needsJointSnapshot: true,
  };
}

export function standaloneBackupPlan(node: TorcNode): BackupPlan {
  const databases = standaloneDatabases(node).map((status) => ({ ...plannedDatabase(node, status), layout: null }));
  const storeIds = [node.engine.state(STATE_STORE_ID)].filter((id) => id !== 0);
  return {
    ...standaloneExportPlan(node),
    storeIds,
    databases,
    hints: {},
    unreachable: [],
    hasRecoveryCommands: true,
    unfinishedRestore: unfinishedRestoreOf(node.engine),
  };
}

export async function ringBackupPlan(node: TorcNode, host: ServerRingAccess, isTls: boolean): Promise<BackupPlan> {
  const { ring } = host;
  const member = memberOf(node) as RingMember;
  const [statuses, reports] = await Promise.all([ring.databases.list(), member.databases.collect()]);
  const addressOf = (actor: number): ClientAddress | undefined => clientAddressOf(host, actor, isTls);
  const answers = [...reports].flatMap(([actor, report]) => (typeof report === 'string' ? [] : [{ ...report, actor }]));
  const hinting = answers.filter(({ hints }) => hints > 0);
  const silent = [...reports].filter(([, report]) => typeof report === 'string');
  return {
    ...ringExportPlan(node, host, isTls),
    storeIds: [...new Set(answers.map(({ storeId }) => storeId))].filter((id) => id !== 0),
    others: answers.flatMap(({ actor }) => addressOf(actor) ?? []),
    databases: statuses.map((status) => plannedDatabase(node, status)),
    hints: Object.fromEntries(hinting.map(({ actor, hints }) => [ring.nameOf(actor), hints])),
    unreachable: silent.map(([actor]) => ring.nameOf(actor)),
    hasRecoveryCommands: !ring.hasMemberBelow(PROTOCOL_OF_RECOVERY_COMMANDS),
    unfinishedRestore: unfinishedRestoreOf(node.engine),
  };
}

/** Takes a joint snapshot. Rejects with a `JointSnapshotError`. */
export async function jointSnapshotPlan(
  { transactions }: RingMember,
  host: ServerRingAccess,
  isTls: boolean,
): Promise<JointSnapshotPlan> {
  const { shares, pauseMs } = await transactions.takeJointSnapshot();
  return {
    shares: shares.map(({ node, ...share }) => ({ ...share, leader: clientAddressOf(host, node, isTls) })),
    pauseMs,
  };
}

function clientAddressOf(host: ServerRingAccess, actor: number, isTls: boolean): ClientAddress | undefined {
  const place = actor === host.ring.actor ? undefined : host.placeOf(host.ring.nameOf(actor));
  const port = isTls ? place?.tlsPort : place?.respPort;
  return place && port !== undefined ? { host: place.host, port } : undefined;
}

function plannedDatabase(
  { buckets, indexes: catalog }: TorcNode,
  { db, name, layout, keys, levels }: DatabaseStatus,
): BackupPlanDatabase {
  const conflict = buckets.find((bucket) => bucket.db === db)?.conflict ?? 'latest';
  const indexes = catalog.of(db).map((index) => ({ name: index.name, args: index.args }));
  const settings = { ...(levels && { levels }), ...(indexes.length > 0 && { indexes }) };
  return { db, name, conflict, layout, keys: keys ?? 0, ...settings };
}
