/**
 * TORC.BACKUP: the server side of `torc backup`. Most subcommands begin with a database and a ring position, and run on
 * the leader of that partition, so a client needs only one node.
 */
import { randomUUID } from 'node:crypto';
import { CodecError, Refusal } from '@torc/base/errors';
import { COLLECTION_PAGE_VALUE_TYPE } from '@torc/base/record/value-type';
import { KEY_READ_PERMISSION, KEY_WRITE_PERMISSION } from '@torc/commands/acl/user';
import { argTexts, SYNTAX_ERROR } from '@torc/commands/args';
import type { Call } from '@torc/commands/call';
import { CommandAborted } from '@torc/commands/errors';
import { defineAsyncCommandHandlers } from '@torc/commands/keys/walk';
import { renderError } from '@torc/commands/render';
import { restoreIndex } from '@torc/commands/search/index-commands';
import { memberOf } from '@torc/control/member';
import { EngineKey } from '@torc/storage/key';
import { STATE_LAST_BACKUP_MS, STATE_LAST_RECOVERY_POINT_MS, STATE_STORE_ID } from '@torc/storage/state-variable-ids';
import { backupPartitionName } from '../backup/backup-partition.ts';
import { BackupEntryBatch } from '../backup/batch.ts';
import { RESTORE_MODES, RestoredEntryWriter } from '../backup/entry-writer.ts';
import { type BackupEntry, readEntries } from '../backup/entry.ts';
import { lastWriteOf } from '../backup/last-write.ts';
import { TRY_AGAIN_ERROR_CODE } from '../backup/open-snapshots.ts';
import { noteRestore } from '../backup/unfinished-restore.ts';
import { ringBackupPlan, standaloneBackupPlan } from './backup-plan.ts';
import {
  atLeader,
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
import type { ServerCommandCall, ServerContainerCommand } from './server-info.ts';

const MAX_CLUSTER_ID_CHARS = 255;
const MAX_DATABASE_LIST_CHARS = 4096;

export const torcBackupCommand: ServerContainerCommand = {
  name: 'torc.backup',
  isInternal: true,
  since: '0.2.0',
  helpSince: '0.2.0',
  summary: 'Reads and restores partitions; used by torc backup.',
  shared: {
    flags: ['admin', 'no_multi'],
    everyKeyAccess: KEY_READ_PERMISSION,
    databases: () => 'all',
  },
  subcommands: {
    plan: {
      summary: 'Returns the databases, the partitions with their leaders, and the undelivered hints, as JSON.',
      ...planHandlers(standaloneBackupPlan, ringBackupPlan),
    },
    snapshot: { ...SNAPSHOT_SUBCOMMANDS.snapshot, since: '0.4.0' },
    share: {
      since: '0.4.0',
      summary: 'Like OPEN, for a partition of a joint snapshot.',
      syntax: `${POSITION_SYNTAX} snapshot`,
      ...atSnapshot(),
      run(call): void {
        const [place] = placeKeys(call);
        if (place === undefined) return call.reply.error(BAD_POSITION);
        const id = randomUUID();
        const share = call.server.backups.snapshots.openJoint(id, snapshotId(call), place);
        call.reply.value([id, backupPartitionName(share)]);
      },
    },
    changes: {
      since: '0.7.0',
      summary:
        'Like SHARE, for the keys of these entries. A collection that is also in the earlier snapshot becomes a patch.',
      complexity: 'O(N)',
      syntax: `${POSITION_SYNTAX} snapshot earlier entries`,
      ...atSnapshot(),
      run(call): void {
        const [id, keys] = [randomUUID(), keysNamedBy(call, 6)];
        if (keys.length === 0) return call.reply.error('ERR invalid backup entries: expected some keys');
        call.server.backups.snapshots.openChanges(id, snapshotId(call), snapshotId(call, 5), keys);
        call.reply.value(id);
      },
    },
    keep: { ...SNAPSHOT_SUBCOMMANDS.keep, since: '0.4.0' },
    open: {
      summary: 'Takes a snapshot of a standalone node, and returns its id and its key range once it is durable.',
      syntax: POSITION_SYNTAX,
      places: placeKeys,
      run: (call) => openStandalone(call),
    },
    digests: {
      summary: 'Returns the digests of a batch of entries, their number and size, 1 if it is the last, and key counts.',
      syntax: BATCH_SYNTAX,
      ...atSnapshot(),
      begin: readBatch,
      run: ({ reply, result }) => reply.value((result as BackupEntryBatch).summary()),
    },
    entries: {
      summary: 'Returns the compressed entries of a batch, or only those whose bits are set in a mask.',
      syntax: `${BATCH_SYNTAX} [mask]`,
      ...atSnapshot(),
      begin: readBatch,
      run(call): void {
        const blocks = (call.result as BackupEntryBatch).pack(call.args.count > 6 ? call.copy(6) : undefined);
        if (blocks === undefined)
          throw new CommandAborted(`${TRY_AGAIN_ERROR_CODE} a later batch was requested meanwhile`);
        call.server.backups.snapshots.retainReplyBuffer(snapshotId(call), call.reply);
        call.reply.value(blocks);
      },
    },
    close: SNAPSHOT_SUBCOMMANDS.close,
    mark: {
      summary: 'Gives this node the id by which backups recognize their store, unless it has one.',
      syntax: 'store:integer [cluster-id]',
      run(call): void {
        const id = call.integer(2) ?? 0;
        if (!Number.isSafeInteger(id) || id < 1) return call.reply.error('ERR the store id must be a positive integer');
        requireCluster(call, 3);
        if (call.node.engine.state(STATE_STORE_ID) === 0) setState(call, STATE_STORE_ID, id);
        call.reply.ok();
      },
    },
    done: {
      summary: 'Records on this node that a backup is complete.',
      syntax: '[cluster-id]',
      run(call): void {
        requireCluster(call, 2);
        setState(call, STATE_LAST_BACKUP_MS, Math.floor(call.node.wallMs()));
        call.reply.ok();
      },
    },
    point: {
      since: '0.7.0',
      summary:
        'Records on this node that the state of this many ms ago can be restored from a recovery point, or with -1 that following has ended.',
      syntax: 'age:integer [cluster-id]',
      run(call): void {
        const [ageMs = Infinity, nowMs] = [call.integer(2), Math.floor(call.node.wallMs())];
        if (ageMs < -1 || ageMs > nowMs) return call.reply.error(SYNTAX_ERROR);
        requireCluster(call, 3);
        setState(call, STATE_LAST_RECOVERY_POINT_MS, ageMs === -1 ? 0 : nowMs - ageMs);
        call.reply.ok();
      },
    },
    restoring: {
      since: '0.6.0',
      everyKeyAccess: KEY_WRITE_PERMISSION,
      summary: 'Records on this node that the backup with this start time is being restored, or with 0 that none is.',
      syntax: 'backup:integer databases [cluster-id]',
      run(call): void {
        const [backupMs = -1, list] = [call.integer(2), call.text(3, MAX_DATABASE_LIST_CHARS)];
        if (!Number.isSafeInteger(backupMs) || backupMs < 0 || !/^\d{1,5}(,\d{1,5})*$/.test(list))
          return call.reply.error(SYNTAX_ERROR);
        requireCluster(call, 4);
        const [databases, sinceMs] = [list.split(',').map(Number), Math.floor(call.node.wallMs())];
        if (!noteRestore(call.node.engine, { backupMs, databases, sinceMs })) throw diskFull();
        call.reply.ok();
      },
    },
    index: {
      since: '0.7.0',
      writes: true,
      everyKeyAccess: KEY_WRITE_PERMISSION,
      summary: 'Creates or replaces a search index of a database, from the arguments of FT.CREATE.',
      syntax: 'db:integer index definition ...',
      ...defineAsyncCommandHandlers(async (call) => {
        const db = call.database(2);
        const [name = '', ...args] = argTexts(call.args, 3);
        return typeof db === 'string' ? renderError(db) : restoreIndex(call, { db, name, args });
      }),
    },
    restore: {
      writes: true,
      flags: ['denyoom', 'admin', 'no_multi'],
      everyKeyAccess: KEY_WRITE_PERMISSION,
      summary:
        'Writes entries of a backup into one partition, and returns a token if a collection is unfinished. ADD and UNDO also return which keys they left alone.',
      complexity: 'O(N)',
      syntax: `${POSITION_SYNTAX} <KEEP | REPLACE | ADD | UNDO> entries ...`,
      ...atLeader(),
      opensCollections: true,
      places: (call) => keysNamedBy(call, 5),
      run: restore,
    },
    stamps: {
      since: '0.7.0',
      summary:
        "Returns the stamp of each key's last write, 1 if it exists, the stamp of its last change, and the id of any feed that its deletes depend on. The keys must be in one partition.",
      complexity: 'O(N)',
      syntax: `${POSITION_SYNTAX} entries`,
      ...atLeader(),
      places: (call) => keysNamedBy(call, 4),
      run: (call) => withEntries(call, 4, (entries) => call.reply.value(entries.map((one) => lastWriteOf(call, one)))),
    },
  },
};

/** From the client's machine, the address of a member may lead to a node of another ring. */
function requireCluster(call: Call, arg: number): void {
  if (arg >= call.args.count || call.text(arg, MAX_CLUSTER_ID_CHARS) === memberOf(call.node)?.ring.topology.clusterId)
    return;
  throw new CommandAborted('ERR this node is not a member of that ring');
}

function setState({ node }: Call, name: number, value: number): void {
  if (!node.engine.setState(name, value)) throw diskFull();
}

function diskFull(): Refusal {
  return new Refusal('disk-full', 'the disk is full: nothing was written');
}

function readBatch(call: ServerCommandCall): Promise<BackupEntryBatch> {
  return call.server.backups.snapshots.batch(snapshotId(call), call.integer(5) ?? Number.NaN, BackupEntryBatch);
}

function restore(call: ServerCommandCall): void {
  const { node, reply, server } = call;
  const mode = RESTORE_MODES.find((word) => call.isWord(4, word));
  if (mode === undefined) return reply.error(SYNTAX_ERROR);
  withEntries(call, 5, (entries) => {
    for (const db of new Set(keysOf(entries).map(({ bucket }) => bucket))) {
      node.evictor.requireRoom(db);
      if (mode !== 'undo') node.uses.noteForeignData(db);
    }
    const writer = new RestoredEntryWriter(call, server.backups.builds, mode);
    const token = writer.write(entries);
    reply.value(mode === 'keep' || mode === 'replace' ? token : [token, writer.keptKeys]);
  });
}

/** Runs `work` on the entries from argument `first` on, provided that their keys are in the command's partition. */
function withEntries(call: Call, first: number, work: (entries: BackupEntry[]) => void): void {
  const { node } = call;
  try {
    const entries = entriesOf(call, first);
    for (const { bucket, position } of keysOf(entries)) {
      if (!node.buckets.some(({ db }) => db === bucket)) throw new CodecError(`there is no database ${bucket}`);
      if (
        node.member !== undefined &&
        memberOf(node)?.leaders.partitions.openAt(bucket, position) !== call.origin.partition
      ) {
        throw new CommandAborted(`${TRY_AGAIN_ERROR_CODE} the keys are not in one partition`);
      }
    }
    work(entries);
  } catch (error) {
    if (!(error instanceof CodecError)) throw error;
    throw new CommandAborted(`ERR invalid backup entries: ${error.message}`);
  }
}

function keysNamedBy(call: Call, first: number): EngineKey[] {
  try {
    return keysOf(entriesOf(call, first));
  } catch (error) {
    if (!(error instanceof CodecError)) throw error;
    return [];
  }
}

/** The entries are divided among several arguments, because one entry may exceed the size limit of an argument. */
function entriesOf({ args: { bytes, starts, ends, count } }: Call, first: number): BackupEntry[] {
  const parts = Array.from({ length: count - first }, (_, at) => bytes.subarray(starts[first + at], ends[first + at]));
  const joined = Buffer.concat(parts);
  return readEntries(new Uint8Array(joined.buffer, joined.byteOffset, joined.length));
}

function keysOf(entries: readonly BackupEntry[]): EngineKey[] {
  return entries
    .filter(({ kind }) => kind !== COLLECTION_PAGE_VALUE_TYPE)
    .map(({ db, key }) => new EngineKey().pointAt(db, key, 0, key.length));
}
