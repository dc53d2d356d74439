/**
 * Applies the commands of the replication stream to the target, each exactly once.
 *
 * 1. A replayed command is never sent twice. If it fails or its outcome is unknown, its keys become *stale*, and so do
 *    the keys of later commands that also use a stale key. Stale keys are copied from the source.
 * 2. A copy is newer than the stream's position, so its key is *ahead* until the stream reaches the copy's offset.
 *    Commands on a key that is ahead are already part of the copy, and are not replayed.
 *
 * Transactions and scripts arrive as their single commands, and are not atomic in the target.
 */
import { REDIS_7_0_RDB_VERSION } from '@torc/rdb/format';
import { ErrorReply, type Reply } from '@torc/wire/resp/reply';
import { DATABASE_COUNT } from '../database-map.ts';
import { ImportError } from '../import-error.ts';
import { keyId } from '../key-sink.ts';
import { itemsOf, upperCaseArgument } from '../reply-fields.ts';
import type { CommandArgument } from '../target/command-buffer.ts';
import { RequestPipeline } from '../target/request-pipeline.ts';
import type { FollowTarget } from './change-feed.ts';
import { type CommandReplayStep, planCommandReplay, type SourceDbAndKey } from './change-plan.ts';
import type { ExpiringKeys } from './expiring-keys.ts';
import { GroupCounters } from './group-counters.ts';
import { KeyDumpReader } from './key-dumps.ts';
import type { SourceControlConnection } from './source-control-connection.ts';

interface Outcome {
  readonly change: CommandReplayStep;
  /** Whether the command was sent in a transaction, preceded by existence checks for its keys. */
  isTested: boolean;
  isApplied: boolean;
}

const WITHOUT_DATA = new Set(['PING', 'REPLCONF', 'MULTI', 'EXEC', 'PUBLISH', 'SPUBLISH', 'SCRIPT']);
const UNSUPPORTED: ReadonlyMap<string, string> = new Map([
  ['SWAPDB', 'the source ran SWAPDB'],
  ['EVAL', 'the source replicates whole scripts; set lua-replicate-commands to yes'],
  ['EVALSHA', 'the source replicates whole scripts; set lua-replicate-commands to yes'],
]);
/** The source also deletes on its own, when keys and fields expire. */
const DELETIONS = new Set(['DEL', 'UNLINK', 'HDEL']);
/** A longer argument would make the target close the connection. */
const MAX_REPLAYED_ARGUMENT_BYTES = 16 * 1024 * 1024;
const KEYS_PER_DUMP = 128;
const MAX_AHEAD_BYTES = 16 * 1024 * 1024;
const AHEAD_ENTRY_BYTES = 64;

export class SourceChangeApplier {
  /** `changeCount` is the number of write commands received. `writeCount` excludes deletions, which may be expiries. */
  changeCount = 0;
  writeCount = 0;
  readonly #to: FollowTarget;
  readonly #source: SourceControlConnection;
  readonly #rdbVersion: number;
  readonly #expiring: ExpiringKeys;
  readonly #groups = new GroupCounters();
  readonly #pipeline: RequestPipeline<Outcome>;
  #db: number;
  #outcomes: Outcome[] = [];
  /** The offset of the latest copy of each key that is ahead, in ascending order. */
  readonly #ahead = new Map<string, number>();
  #aheadBytes = 0;
  #latestCopyOffset = 0;
  /** Up to this offset any key may be ahead, so nothing is replayed. */
  #copyOnlyUntil = 0;
  /** Problems that would otherwise be reported for each command. */
  readonly #reported = new Set<string>();

  /** `snapshot` gives the snapshot's RDB version, and the database that is selected when the command stream starts. */
  constructor(
    to: FollowTarget,
    source: SourceControlConnection,
    expiring: ExpiringKeys,
    snapshot: { readonly rdbVersion: number; readonly db: number },
  ) {
    this.#to = to;
    this.#source = source;
    this.#expiring = expiring;
    this.#rdbVersion = snapshot.rdbVersion;
    this.#db = snapshot.db;
    this.#pipeline = new RequestPipeline(to.target, {
      settle: (outcome, reply, errors) => {
        const replies = outcome.isTested ? itemsOf(reply) : [reply];
        const hasKeys = replies.slice(0, -1).every((exists) => exists === 1);
        outcome.isApplied = errors.length === 0 && hasKeys && this.#isSuccess(outcome.change, replies.at(-1) ?? null);
      },
      abandon() {},
    });
  }

  /** `offset` is that of the command's end. The command has been applied only after the next `settle`. */
  async accept(args: readonly Uint8Array[], offset: number): Promise<void> {
    const name = upperCaseArgument(args[0]);
    if (name === 'SELECT') this.#db = Number(upperCaseArgument(args[1]));
    if (name === 'SELECT' || WITHOUT_DATA.has(name)) return;
    const unsupported = UNSUPPORTED.get(name);
    if (unsupported !== undefined) throw new ImportError(`${unsupported}: empty the target, and start again`);
    this.changeCount += 1;
    if (!DELETIONS.has(name)) this.writeCount += 1;
    if (name === 'FUNCTION') return this.#changeLibraries(args);
    if (name === 'FLUSHDB' || name === 'FLUSHALL') return this.#flush(name, offset);
    for (const change of planCommandReplay(name, args, this.#db) ?? (await this.#planByAsking(name, args))) {
      this.#trackExpiry(change);
      if (await this.#queue(change, offset)) this.#groups.observe(name, change.keys[0] as SourceDbAndKey, args);
    }
  }

  /** Resolves when the target has all accepted commands. `offset` is that of the last one. */
  async settle(offset: number): Promise<void> {
    if (!this.#groups.isEmpty) {
      for (const change of await this.#source.run((connection) => this.#groups.fetch(connection))) {
        await this.#queue(change, offset);
      }
    }
    await this.#pipeline.drain();
    const stale = new Map<string, SourceDbAndKey>();
    for (const { change, isApplied } of this.#outcomes) {
      if (isApplied && (stale.size === 0 || !change.keys.some((key) => stale.has(keyId(key))))) continue;
      for (const key of change.keys) stale.set(keyId(key), key);
    }
    this.#outcomes = [];
    const keys = [...stale.values()];
    for (let at = 0; at < keys.length; at += KEYS_PER_DUMP) await this.#copy(keys.slice(at, at + KEYS_PER_DUMP));
    for (const [id, copyOffset] of this.#ahead) {
      if (copyOffset > offset) break;
      this.#forget(id);
    }
    if (this.#aheadBytes > MAX_AHEAD_BYTES) this.#forgetAll();
  }

  async #planByAsking(name: string, args: readonly Uint8Array[]): Promise<readonly CommandReplayStep[]> {
    const names = await this.#source.run((connection) => connection.keysOf(args));
    if (names !== undefined) return [{ keys: names.map((key) => ({ db: this.#db, name: key })) }];
    this.#reportOnce(`skipped the command ${name}, because the source does not name its keys`);
    return [];
  }

  #trackExpiry({ keys: [first, second], expiry }: CommandReplayStep): void {
    if (first === undefined || expiry === undefined) return;
    if (second === undefined) return this.#expiring.add(first, 'key');
    for (const part of ['key', 'fields'] as const)
      if (this.#expiring.mayHave(first, part)) this.#expiring.add(second, part);
  }

  /** Sends the command to the target and resolves to true, unless it must be skipped or its keys must be copied. */
  async #queue(planned: CommandReplayStep, offset: number): Promise<boolean> {
    const keys = planned.keys.filter(({ db }) => this.#targetOf(db) !== undefined);
    const aheadCount = this.#ahead.size === 0 ? 0 : keys.filter((key) => this.#isAhead(key, offset)).length;
    const [first] = keys;
    if (first === undefined || aheadCount === keys.length) return false;
    const outcome = { change: { ...planned, keys }, isTested: false, isApplied: false };
    this.#outcomes.push(outcome);
    const { words } = planned;
    if (words === undefined || aheadCount > 0 || offset <= this.#copyOnlyUntil) return false;
    if (words.some(({ length }) => length > MAX_REPLAYED_ARGUMENT_BYTES)) return false;
    if (keys.length > 1 && this.#groups.isOutdated(first)) return false;
    const db = this.#targetOf(first.db) as number;
    await this.#to.databases.claim(db);
    const names = keys.map(({ name }) => name);
    if (!this.#pipeline.keepsOrder(db, names)) return false;
    const tests = this.#testsFor(outcome.change);
    outcome.isTested = tests.length > 0;
    const commands = this.#pipeline.open(outcome, db, first.name);
    for (const command of outcome.isTested ? [['MULTI'], ...tests, words, ['EXEC']] : [words]) {
      commands.begin(command[0] as CommandArgument, command.length - 1);
      for (const word of command.slice(1)) commands.word(word);
    }
    this.#pipeline.close();
    await this.#pipeline.pace();
    return true;
  }

  /** Returns the existence checks for a command. A reply of 0 means that a key or field may have expired too early. */
  #testsFor({ keys, needsNoTest, field }: CommandReplayStep): (readonly CommandArgument[])[] {
    if (needsNoTest === true) return [];
    return keys
      .filter((key) => this.#expiring.mayHave(key, 'key'))
      .map((key) =>
        field !== undefined && this.#expiring.mayHave(key, 'fields')
          ? ['HEXISTS', key.name, field]
          : ['EXISTS', key.name],
      );
  }

  #isSuccess({ needsEffect, words }: CommandReplayStep, reply: Reply): boolean {
    if (reply === null || (needsEffect === true && reply === 0)) return false;
    // Redis 6 lets XCLAIM take a pending entry whose message was deleted. Torc, like Redis 7, drops the entry and
    // returns an empty array. That counts as a failure, so that the stream is copied.
    const isEmpty = Array.isArray(reply) && reply.length === 0;
    return !(isEmpty && this.#rdbVersion < REDIS_7_0_RDB_VERSION && upperCaseArgument(words?.[0]) === 'XCLAIM');
  }

  async #copy(keys: readonly SourceDbAndKey[]): Promise<void> {
    const { databases, filter, writer } = this.#to;
    const offset = await this.#source.run(async (connection) => {
      // Delete each key first, because the copy writes nothing for a key that is gone or has become too large.
      for (const { db, name } of keys) {
        await databases.claim(this.#targetOf(db) as number);
        writer.delete(this.#targetOf(db) as number, name);
      }
      const dumps = new KeyDumpReader(connection, this.#rdbVersion);
      await filter.run(this.#expiring.watch(dumps.read(keys)));
      return dumps.offset;
    });
    this.#latestCopyOffset = offset;
    for (const id of keys.map(keyId)) {
      this.#forget(id);
      this.#ahead.set(id, offset);
      this.#aheadBytes += id.length + AHEAD_ENTRY_BYTES;
    }
  }

  async #flush(name: string, offset: number): Promise<void> {
    await this.settle(offset);
    const only = name === 'FLUSHDB' ? this.#targetOf(this.#db) : undefined;
    for (const db of this.#to.databases.claimed) {
      if (name === 'FLUSHALL' || db === only) await this.#to.target.ask(db, 'FLUSHDB');
    }
    // The flush has also deleted the copies that were ahead.
    this.#forgetAll();
  }

  async #changeLibraries(args: readonly Uint8Array[]): Promise<void> {
    const action = upperCaseArgument(args[1]);
    if (action === 'LOAD')
      return this.#to.writer.library(args.at(-1) as Uint8Array, upperCaseArgument(args[2]) === 'REPLACE');
    // FUNCTION FLUSH is not passed on, because it would delete the target's own libraries.
    const reply = action === 'DELETE' ? await this.#to.target.attempt(0, ...args) : undefined;
    if (reply === undefined || (reply instanceof ErrorReply && !reply.text.includes('not found'))) {
      this.#to.tally.report(undefined, `skipped FUNCTION ${action}: change the target's libraries yourself`);
    }
  }

  #targetOf(sourceDb: number): number | undefined {
    const db = this.#to.map.targetOf(sourceDb);
    if (db === undefined || db < DATABASE_COUNT) return db;
    this.#reportOnce(`skipped the changes to database ${sourceDb}: Torc has databases 0 to 15; choose one with --map`);
    return undefined;
  }

  #isAhead(key: SourceDbAndKey, offset: number): boolean {
    return offset <= (this.#ahead.get(keyId(key)) ?? 0);
  }

  #forget(id: string): void {
    if (this.#ahead.delete(id)) this.#aheadBytes -= id.length + AHEAD_ENTRY_BYTES;
  }

  #forgetAll(): void {
    this.#copyOnlyUntil = this.#latestCopyOffset;
    this.#ahead.clear();
    this.#aheadBytes = 0;
  }

  #reportOnce(problem: string): void {
    if (!this.#reported.has(problem)) this.#to.tally.report(undefined, problem);
    this.#reported.add(problem);
  }
}
