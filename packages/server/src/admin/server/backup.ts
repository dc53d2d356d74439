/**
 * TORC.BACKUP: the server side of `torc backup`. Most subcommands begin with a database and a ring position, and run on
 * the leader of that partition, so a client needs only one node.
 */
import { randomUUID } from 'node:crypto';
import { CodecError, Refusal } from '@torc/base/errors';
import type { Level } from '@torc/base/level';
import { COLLECTIONS } from '@torc/base/ports/transport';
import { PAGE } from '@torc/base/record/value-type';
import { READ, WRITE } from '@torc/commands/acl/user';
import { SYNTAX_ERROR } from '@torc/commands/args';
import type { Call } from '@torc/commands/call';
import { CommandAborted } from '@torc/commands/errors';
import { answerError } from '@torc/commands/render';
import { callerOf, forwardToPosition } from '@torc/commands/routing/forward';
import { EngineKey } from '@torc/storage/key';
import { STATE_LAST_BACKUP_MS } from '@torc/storage/state-names';
import { type Batch, selectedEntries } from '../../backup/batch-reader.ts';
import { digestList, POSITIONS } from '../../backup/digest-list.ts';
import { type Entry, NO_BYTES, readEntries } from '../../backup/entry.ts';
import { EntryWriter } from '../../backup/entry-writer.ts';
import { TRY_AGAIN } from '../../backup/open-snapshots.ts';
import { ringPlan, standalonePlan } from '../backup-plan.ts';
import { shareName, shareOf } from '../../backup/share.ts';
import { answerOf } from '../ring/change.ts';
import type { AdminCall, AdminContainer, AdminSubcommand } from '../server-info.ts';

const PLACE = 'database:integer position:integer';
const BATCH = `${PLACE} snapshot batch:integer`;
const BAD_PLACE = 'ERR invalid database or ring position';
const SNAPSHOT_ID_CHARS = 36;

export const torcBackup: AdminContainer = {
  name: 'torc.backup',
  since: '0.2.0',
  helpSince: '0.2.0',
  summary: 'Reads and restores partitions; used by torc backup.',
  shared: { flags: ['admin', 'no_multi'], everyKeyAccess: READ, databases: () => 'all', needsFeature: COLLECTIONS },
  subcommands: {
    plan: {
      summary: 'Returns the databases, the partitions with their leaders, and the undelivered hints, as JSON.',
      complexity: 'O(P) with P partitions',
      syntax: '[TLS]',
      run: ({ node, reply }) => answerOf(standalonePlan(node))(reply),
      onRing: async (call, _, host) =>
        answerOf(await ringPlan(call.node, host, call.args.count > 2 && call.isWord(2, 'tls'))),
    },
    open: {
      summary: 'Takes a snapshot of a partition, and returns its id and its key range once its writes are committed.',
      syntax: PLACE,
      // At `strict`, the reply waits until a majority has acknowledged an append that follows the snapshot. The
      // snapshot then has every committed write, and none that a later leader could roll back.
      ...atLeader('strict'),
      run(call): void {
        const share = shareOf(call.node, call.partition);
        const id = randomUUID();
        call.server.backups.snapshots.open(id, share);
        call.waitForAll();
        call.reply.value([id, shareName(share)]);
      },
    },
    digests: {
      summary: 'Returns the digests of a batch of entries, their total size, and 1 if the batch is the last.',
      syntax: BATCH,
      ...atLeader('quorum'),
      begin: readBatch,
      run({ reply, result }): void {
        const { digests, entries, isLast } = result as Batch;
        reply.value([digestList(digests), entries.length, Number(isLast)]);
      },
    },
    entries: {
      summary: 'Returns the entries of a batch, or only those whose bits are set in a mask.',
      syntax: `${BATCH} [mask]`,
      ...atLeader('quorum'),
      begin: readBatch,
      run(call): void {
        const batch = call.result as Batch;
        call.reply.value(call.args.count > 6 ? selectedEntries(batch, call.copy(6)) : batch.entries);
      },
    },
    close: {
      summary: 'Frees a snapshot.',
      syntax: `${PLACE} snapshot`,
      ...atLeader('quorum'),
      run(call): void {
        call.server.backups.snapshots.close(call.text(4, SNAPSHOT_ID_CHARS));
        call.reply.ok();
      },
    },
    done: {
      summary: 'Records on this node that a backup is complete.',
      run({ node, reply }): void {
        if (node.engine.setState(STATE_LAST_BACKUP_MS, Math.floor(node.wallMs()))) return reply.ok();
        throw new Refusal('disk-full', 'the disk is full: nothing was written');
      },
    },
    restore: {
      writes: true,
      flags: ['denyoom', 'admin', 'no_multi'],
      everyKeyAccess: WRITE,
      summary: 'Writes entries of a backup into one partition, and returns a token if a collection is unfinished.',
      complexity: 'O(N)',
      syntax: `${PLACE} <KEEP | REPLACE> entries ...`,
      ...atLeader('quorum'),
      opensCollections: true,
      places: restoredKeys,
      run: restore,
    },
  },
};

/** Routes a subcommand by the database and the position in its first two arguments. */
function atLeader(level: Level): Partial<AdminSubcommand> {
  return {
    isHintable: false,
    isForwarded: () => true,
    places: placeKeys,
    forward(call, ringHost, forwarder): void {
      const [place] = placeKeys(call);
      if (place === undefined) forwarder.sink.settle(answerError(BAD_PLACE), 0, callerOf(call));
      else forwardToPosition(call, ringHost, forwarder, place, level);
    },
  };
}

/** Returns an empty key at the position that the arguments name, or no key if they are invalid. */
function placeKeys(call: Call): EngineKey[] {
  const [db, position = -1] = [call.database(2), call.integer(3)];
  if (typeof db === 'string' || position < 0 || position >= POSITIONS) return [];
  return [Object.assign(new EngineKey().aim(db, NO_BYTES, 0, 0), { position })];
}

function readBatch(call: AdminCall): Promise<Batch> {
  return call.server.backups.snapshots.batch(call.text(4, SNAPSHOT_ID_CHARS), call.integer(5) ?? Number.NaN);
}

function restore(call: AdminCall): void {
  const { node, reply, server } = call;
  const keepsExisting = call.isWord(4, 'keep');
  if (!keepsExisting && !call.isWord(4, 'replace')) return reply.error(SYNTAX_ERROR);
  try {
    const entries = entriesOf(call);
    for (const { bucket, position } of keysOf(entries)) {
      if (!node.buckets.some(({ db }) => db === bucket)) throw new CodecError(`there is no database ${bucket}`);
      if (node.member !== undefined && node.member.leaders.partitions.openAt(bucket, position) !== call.partition) {
        throw new CommandAborted(`${TRY_AGAIN} the keys are not in one partition`);
      }
    }
    reply.integer(new EntryWriter(call, server.backups.builds, keepsExisting).write(entries));
  } catch (error) {
    if (!(error instanceof CodecError)) throw error;
    throw new CommandAborted(`ERR invalid backup entries: ${error.message}`);
  }
}

function restoredKeys(call: Call): EngineKey[] {
  try {
    return keysOf(entriesOf(call));
  } catch (error) {
    if (!(error instanceof CodecError)) throw error;
    return [];
  }
}

/** The entries are divided among several arguments, because one entry may exceed the size limit of an argument. */
function entriesOf({ args: { bytes, starts, ends, count } }: Call): Entry[] {
  const parts = Array.from({ length: count - 5 }, (_, index) => bytes.subarray(starts[5 + index], ends[5 + index]));
  const joined = Buffer.concat(parts);
  return readEntries(new Uint8Array(joined.buffer, joined.byteOffset, joined.length));
}

function keysOf(entries: readonly Entry[]): EngineKey[] {
  return entries.filter(({ kind }) => kind !== PAGE).map(({ db, key }) => new EngineKey().aim(db, key, 0, key.length));
}
