/**
 * TORC.EXPORT: the server side of `torc export`. It takes the snapshots of a backup, and returns their values in
 * Redis's serialization. Unlike TORC.BACKUP it is an ordinary read, which returns only the keys that its user may read.
 */
import { randomUUID } from 'node:crypto';
import type { AclUserWithRights, KeyFilter } from '@torc/commands/acl/rights';
import { KEY_READ_PERMISSION } from '@torc/commands/acl/user';
import { argText, type CommandArgs, SYNTAX_ERROR } from '@torc/commands/args';
import type { Call } from '@torc/commands/call';
import type { CommandForwardingContext } from '@torc/commands/command';
import { ExportReader } from '@torc/commands/dump/export-reader';
import { CommandAborted } from '@torc/commands/errors';
import { renderError } from '@torc/commands/render';
import type { RingAccess } from '@torc/commands/ring-access';
import { copyCallArgsWithSession } from '@torc/commands/routing/forward';
import { replyFromLeaderResult } from '@torc/commands/routing/reply-from-leader-result';
import { sendRequestsToLeaders } from '@torc/commands/routing/send';
import { unroutableError } from '@torc/commands/routing/shared-hash-range';
import { encodeWholeDatabaseCall } from '@torc/commands/routing/wire-format';
import { scriptAclAccountOf } from '@torc/commands/scripting/script-command-runner';
import type { RequestOutcome } from '@torc/ring/request';
import { EngineKey } from '@torc/storage/key';
import { ExportBatch } from '@torc/wire/export-batch';
import { backupPartitionName } from '../backup/backup-partition.ts';
import { NO_BYTES } from '../backup/entry.ts';
import type { ReadShare } from '../backup/open-snapshots.ts';
import { ringExportPlan, standaloneExportPlan } from './backup-plan.ts';
import {
  atSnapshot,
  BAD_POSITION,
  BATCH_SYNTAX,
  openStandalone,
  placeKeys,
  POSITION_SYNTAX,
  SNAPSHOT_SUBCOMMANDS,
  snapshotId,
  planHandlers,
} from './backup-snapshots.ts';
import type { ServerCommandCall, ServerContainerCommand, ServerSubcommand } from './server-info.ts';

const OPTIONS_SYNTAX = 'databases [FIELDEXPIRIES]';
const DATABASE_LIST = /^\d{1,3}(,\d{1,3}){0,255}$/;

export const torcExportCommand: ServerContainerCommand = {
  name: 'torc.export',
  isInternal: true,
  since: '0.7.0',
  helpSince: '0.7.0',
  summary: 'Reads the keys of a snapshot; used by torc export.',
  categories: ['keyspace'],
  shared: { flags: ['readonly', 'noscript', 'no_multi'], timesAsyncWork: false, databases: () => [] },
  subcommands: {
    plan: {
      summary: 'Returns the partitions with their leaders, and the other members, as JSON.',
      ...planHandlers(standaloneExportPlan, ringExportPlan),
    },
    snapshot: SNAPSHOT_SUBCOMMANDS.snapshot,
    share: {
      summary: 'Like OPEN, for a partition of a joint snapshot.',
      syntax: `${POSITION_SYNTAX} snapshot ${OPTIONS_SYNTAX}`,
      ...atSnapshot(),
      ...withDatabaseList(5),
      forward: forwardAsUser,
      run(call): void {
        const [place] = placeKeys(call);
        if (place === undefined) return call.reply.error(BAD_POSITION);
        const [id, read] = [randomUUID(), readerOf(call, 'torc.export|share', 5)];
        const share = call.server.backups.snapshots.openJoint(id, snapshotId(call), place, read);
        call.reply.value([id, backupPartitionName(share)]);
      },
    },
    keep: SNAPSHOT_SUBCOMMANDS.keep,
    open: {
      summary:
        'Takes a snapshot of a standalone node for a list of its databases, and returns its id and its key range.',
      syntax: `${POSITION_SYNTAX} ${OPTIONS_SYNTAX}`,
      ...withDatabaseList(4),
      run(call): void {
        if (placeKeys(call).length === 0) return call.reply.error(BAD_POSITION);
        openStandalone(call, readerOf(call, 'torc.export|open', 4));
      },
    },
    read: {
      summary: 'Returns 1 if a batch is the last, and its parts of DUMP payloads with their keys.',
      syntax: BATCH_SYNTAX,
      ...atSnapshot(),
      begin: (call) =>
        call.server.backups.snapshots.batch(snapshotId(call), call.integer(5) ?? Number.NaN, ExportBatch),
      run(call): void {
        call.server.backups.snapshots.retainReplyBuffer(snapshotId(call), call.reply);
        call.reply.value((call.result as ExportBatch).reply());
      },
    },
    close: SNAPSHOT_SUBCOMMANDS.close,
  },
};

/** Describes a subcommand whose argument `listArg` has its databases. */
function withDatabaseList(listArg: number): Partial<ServerSubcommand> {
  return {
    databases: (args) => databasesIn(args, listArg) ?? [],
    // The snapshot must wait for a flush of any of the databases.
    places: (call) =>
      placeKeys(call).flatMap(({ bucket, position }) =>
        [bucket, ...(databasesIn(call.args, listArg) ?? [])]
          .filter((db) => call.node.buckets.some((one) => one.db === db))
          .map((db) => Object.assign(new EngineKey().pointAt(db, NO_BYTES, 0, 0), { position })),
      ),
  };
}

/** Routes a subcommand like `atLeader`, and sends its user's permissions along. */
function forwardAsUser(call: Call, { leaders, ring }: RingAccess, { sink }: CommandForwardingContext): void {
  const caller = copyCallArgsWithSession(call);
  const [place] = placeKeys(call);
  if (place === undefined) return sink.settle(renderError(BAD_POSITION), 0, caller);
  const rangeId = leaders.rangeIdAt(place.bucket, place.position);
  if (rangeId === undefined) return sink.settle(renderError(unroutableError(leaders, place.bucket)), 0, caller);
  const account = scriptAclAccountOf(call);
  const body = encodeWholeDatabaseCall(call.args, place.bucket, account && call.server.scripts.callers.encode(account));
  const deadlineMs = ring.monotonicMs() + ring.options.deadlineMs;
  const settings = { session: call.session, writes: false, level: 'quorum', deadlineMs } as const;
  sendRequestsToLeaders(leaders, settings, [{ rangeId, body }], ([outcome]) => {
    const bytes = replyFromLeaderResult(outcome as RequestOutcome).slice();
    sink.settle((reply) => reply.raw(bytes), 0, caller);
  });
}

function databasesIn(args: CommandArgs, arg: number): number[] | undefined {
  const list = argText(args, arg);
  return DATABASE_LIST.test(list) ? list.split(',').map(Number) : undefined;
}

/** Parses the options from `listArg` on. The reader keeps the permissions that the user has now. */
function readerOf(call: ServerCommandCall, command: string, listArg: number): ReadShare {
  const { args, node, server } = call;
  const list = databasesIn(args, listArg);
  const keepsFieldExpiries = args.count > listArg + 1 && call.isWord(listArg + 1, 'fieldexpiries');
  if (list === undefined || args.count !== listArg + 1 + Number(keepsFieldExpiries))
    throw new CommandAborted(SYNTAX_ERROR);
  if (!list.every((db) => node.buckets.some((one) => one.db === db))) throw new CommandAborted(BAD_POSITION);
  const account = scriptAclAccountOf(call);
  const databases = new Map(list.map((db) => [db, account && keysReadBy(account, command, db)]));
  return ({ share, snapshot }) =>
    new ExportReader(node, server.clock, snapshot, { databases, keepsFieldExpiries }).batches(share);
}

/** As with any command that reads a value, one of the user's selectors must allow both the command and the key. */
function keysReadBy({ rights }: AclUserWithRights, command: string, db: number): KeyFilter {
  const needs = { command, firstArgument: () => undefined, databases: [db], everyKey: 0, channels: [] };
  return (bytes, start, end) =>
    rights.denial({ ...needs, bytes, keys: [{ start, end, access: KEY_READ_PERMISSION }] }) === undefined;
}
