/** The parts of TORC.BACKUP and TORC.EXPORT that take and free snapshots, and route the requests for them. */
import { randomUUID } from 'node:crypto';
import { jsonOrErrorReply } from '@torc/commands/admin/ring/json-reply';
import { SYNTAX_ERROR } from '@torc/commands/args';
import type { Call } from '@torc/commands/call';
import { renderError } from '@torc/commands/render';
import { copyCallArgsWithSession, forwardToRingPosition } from '@torc/commands/routing/forward';
import { memberOf, type RingMember } from '@torc/control/member';
import type { TorcNode } from '@torc/node/node';
import type { HeldSnapshots } from '@torc/ring/backup/held-snapshots';
import { JointSnapshotError } from '@torc/ring/transactions/joint-snapshot';
import { EngineKey } from '@torc/storage/key';
import { backupPartitionName, backupPartitionOf } from '../backup/backup-partition.ts';
import { HASH_RING_POSITION_COUNT } from '../backup/digest-list.ts';
import { NO_BYTES } from '../backup/entry.ts';
import {
  NEEDS_JOINT_SNAPSHOT_ERROR,
  type ReadShare,
  SNAPSHOT_GONE_ERROR,
  TRY_AGAIN_ERROR_CODE,
} from '../backup/open-snapshots.ts';
import { type ExportPlan, jointSnapshotPlan } from './backup-plan.ts';
import type { ServerCommandCall, ServerSubcommand } from './server-info.ts';
import type { ServerRingAccess } from './server-ring-access.ts';

export const POSITION_SYNTAX = 'database:integer position:integer';
export const BATCH_SYNTAX: string = `${POSITION_SYNTAX} snapshot batch:integer`;
export const BAD_POSITION = 'ERR invalid database or ring position';
const SNAPSHOT_ID_CHARS = 64;

export const SNAPSHOT_SUBCOMMANDS: Readonly<Record<'snapshot' | 'keep' | 'close', ServerSubcommand>> = {
  snapshot: {
    summary: 'Takes a joint snapshot of all partitions, and returns the node and the id of each part, as JSON.',
    complexity: 'O(P) with P partitions',
    syntax: '[TLS]',
    run(call): void {
      if (isTlsMisspelt(call)) return call.reply.error(SYNTAX_ERROR);
      if (memberOf(call.node) !== undefined)
        return call.reply.error(`${TRY_AGAIN_ERROR_CODE} the node is joining a ring`);
      const [share, snapshot] = [backupPartitionOf(call.node, 0), randomUUID()];
      call.server.backups.snapshots.hold(snapshot, share);
      call.waitForAll();
      jsonOrErrorReply({ shares: [{ ...share, snapshot }], pauseMs: 0 })(call.reply);
    },
    async onRing(call, _, host) {
      if (isTlsMisspelt(call)) return renderError(SYNTAX_ERROR);
      try {
        return jsonOrErrorReply(await jointSnapshotPlan(memberOf(call.node) as RingMember, host, wantsTls(call)));
      } catch (error) {
        if (!(error instanceof JointSnapshotError)) throw error;
        return renderError(`${TRY_AGAIN_ERROR_CODE} ${error.message}`);
      }
    },
  },
  keep: {
    summary: "Keeps a node's part of a joint snapshot for another minute.",
    syntax: `${POSITION_SYNTAX} snapshot`,
    ...atSnapshot(),
    run(call): void {
      if (heldSnapshotsOf(call).keepAlive(snapshotId(call))) call.reply.ok();
      else call.reply.error(SNAPSHOT_GONE_ERROR);
    },
  },
  close: {
    summary: 'Frees a snapshot.',
    syntax: `${POSITION_SYNTAX} snapshot`,
    ...atSnapshot(),
    run(call): void {
      call.server.backups.snapshots.close(snapshotId(call));
      heldSnapshotsOf(call).free(snapshotId(call));
      call.reply.ok();
    },
  },
};

/** Builds the fields of PLAN from the functions that make its reply on a standalone node and on a ring. */
export function planHandlers(
  standalone: (node: TorcNode) => ExportPlan,
  ring: (node: TorcNode, host: ServerRingAccess, isTls: boolean) => ExportPlan | Promise<ExportPlan>,
): Omit<ServerSubcommand, 'summary'> {
  return {
    complexity: 'O(P) with P partitions',
    syntax: '[TLS]',
    run(call): void {
      if (isTlsMisspelt(call)) return call.reply.error(SYNTAX_ERROR);
      jsonOrErrorReply(standalone(call.node))(call.reply);
    },
    async onRing(call, _, host) {
      if (isTlsMisspelt(call)) return renderError(SYNTAX_ERROR);
      return jsonOrErrorReply(await ring(call.node, host, wantsTls(call)));
    },
  };
}

/** Runs OPEN on a standalone node. In a ring, a snapshot of one partition could have half of a command across slots. */
export function openStandalone(call: ServerCommandCall, read?: ReadShare): void {
  if (memberOf(call.node) !== undefined) return call.reply.error(NEEDS_JOINT_SNAPSHOT_ERROR);
  const share = backupPartitionOf(call.node, 0);
  const id = randomUUID();
  call.server.backups.snapshots.open(id, share, read);
  call.waitForAll();
  call.reply.value([id, backupPartitionName(share)]);
}

/** Routes a subcommand by the database and the position in its first two arguments. */
export function atLeader(): Partial<ServerSubcommand> {
  return {
    isHintable: false,
    isForwarded: () => true,
    places: placeKeys,
    forward(call, ringHost, forwarder): void {
      const [place] = placeKeys(call);
      if (place === undefined)
        return forwarder.sink.settle(renderError(BAD_POSITION), 0, copyCallArgsWithSession(call));
      forwardToRingPosition(call, ringHost, forwarder, place, 'quorum');
    },
  };
}

/** The node that has the snapshot answers by itself, even if it no longer leads the partition. */
export function atSnapshot(): Partial<ServerSubcommand> {
  const isForwarded = (call: Call): boolean =>
    !(call as ServerCommandCall).server.backups.snapshots.has(snapshotId(call)) &&
    !heldSnapshotsOf(call).has(snapshotId(call));
  return { ...atLeader(), isForwarded };
}

function heldSnapshotsOf(call: Call): HeldSnapshots {
  return (call as ServerCommandCall).server.backups.snapshots.held;
}

function isTlsMisspelt(call: Call): boolean {
  return call.args.count > 2 && !wantsTls(call);
}

function wantsTls(call: Call): boolean {
  return call.args.count > 2 && call.isWord(2, 'tls');
}

export function snapshotId(call: Call, arg = 4): string {
  return call.text(arg, SNAPSHOT_ID_CHARS);
}

/** Returns an empty key at the position that the arguments name, or no key if they are invalid. */
export function placeKeys(call: Call): EngineKey[] {
  const [db, position = -1] = [call.database(2), call.integer(3)];
  if (typeof db === 'string' || position < 0 || position >= HASH_RING_POSITION_COUNT) return [];
  return [Object.assign(new EngineKey().pointAt(db, NO_BYTES, 0, 0), { position })];
}
