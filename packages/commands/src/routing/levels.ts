/**
 * Determines the consistency level of a call: its LEVEL option, or else the level of its connection, its database or
 * this node. Between WATCH and EXEC, the level of a read is raised so that it goes to the leader
 * (`../transactions/watch.ts`).
 */
import type { LevelsChange } from '@torc/node/levels/default-levels';
import { type Level, levelAtLeader, LevelError, parseLevel, strongestLevel } from '@torc/base/consistency-level';
import { optionValueIndex, SYNTAX_ERROR } from '../args.ts';
import type { Call } from '../call.ts';
import type { Command } from '../command.ts';
import { isAdvertisedMasterOfPosition } from './slot-map.ts';

type LevelOrError = Level | { readonly problem: string };

/** The traits of a command that affect its level. */
export type LevelTraits = Pick<Command, 'databases' | 'optionsAt' | 'writes'>;

type Client = Pick<Call, 'node' | 'session'>;

export function readLevelIn({ node, session }: Client, db: number): Level {
  return session.readLevel ?? node.levels.of(db).read;
}

export function writeLevelIn({ node, session }: Client, db: number): Level {
  return session.writeLevel ?? node.levels.of(db).write;
}

export function consistencyLevelOf(call: Call, command: LevelTraits): Level {
  const { databases, optionsAt, writes } = command;
  let level = optionsAt === undefined ? undefined : explicitConsistencyLevelOf(call, command);
  if (databases !== undefined) level ??= levelAcross(call, databasesOf(call, command), writes);
  if (writes) return level ?? writeLevelIn(call, call.db);
  level ??= readLevelIn(call, call.db);
  return readsAtLeader(call) ? leaderLevelOf(level) : level;
}

function levelAcross(client: Client, databases: readonly number[], writes: boolean): Level {
  const levelIn = writes ? writeLevelIn : readLevelIn;
  return strongestLevel([...new Set(databases.map((db) => levelIn(client, db)))]);
}

/** Returns the databases whose default levels apply to a call. */
export function databasesOf({ args, db, node }: Call, command: LevelTraits): readonly number[] {
  const databases = command.databases?.(args, db) ?? [db];
  return databases === 'all' ? node.buckets.map((bucket) => bucket.db) : databases;
}

/** A scan does not report whether leaders have served it, so after WATCH it must not fall back to other replicas. */
export function scanConsistencyLevelOf(call: Call, db: number = call.db): Level {
  return readsAtLeader(call) ? 'strict' : readLevelIn(call, db);
}

function readsAtLeader({ node, session }: Call): boolean {
  return session.isWatching && !node.probe.planted('watched-read-from-replica');
}

/** A blocking read goes to the leader, because a follower may not yet have the entry that woke the client. */
export function blockingReadLevelIn({ node, session }: Client, db: number): Level {
  if (session.readLevel === undefined) return leaderLevelOf(node.levels.of(db).read);
  return session.readLevel === 'strict' || session.readLevel === 'all' ? session.readLevel : 'quorum';
}

/** `local_quorum` cannot become `sloppy`, whose fallback may read fewer replicas. */
function leaderLevelOf(level: Level): Level {
  if (level === 'local_quorum') return 'strict';
  return isLevelOfOneNode(level) ? 'sloppy' : level;
}

export function isLevelOfOneNode(level: Level): boolean {
  return level === 'one' || level === 'local_one' || level === 1;
}

/**
 * Returns the consistency level given by the call's LEVEL option. Returns `undefined` if the option is absent or
 * invalid; the command itself reports an invalid level.
 */
export function explicitConsistencyLevelOf(call: Call, { optionsAt }: Pick<Command, 'optionsAt'>): Level | undefined {
  const arg = optionsAt === undefined ? undefined : optionValueIndex(call.args, optionsAt, 'level');
  const level = arg === undefined ? undefined : parseConsistencyLevelArg(call, arg);
  return typeof level === 'object' ? undefined : level;
}

/**
 * Returns the consistency level for a read of one key. READONLY lowers `quorum` and `sloppy` to `one`, unless the slot
 * map names this node as the key's master. The exception exists because some clients send READONLY on every connection
 * and still expect current values from a master.
 */
export function readConsistencyLevelFor(call: Call, command: Command, position: number): Level {
  const { session } = call;
  const readLevel = readLevelIn(call, call.db);
  if (command.onLeaderReply !== undefined || readsAtLeader(call)) return leaderLevelOf(readLevel);
  if (!session.readsFromReplica || session.readLevel !== undefined || call.ringHost === undefined) return readLevel;
  if (levelAtLeader(readLevel) !== 'quorum') return readLevel;
  return isAdvertisedMasterOfPosition(call.ringHost, call.db, position) ? readLevel : 'one';
}

/** Parses an optional `LEVEL level` between `arg` and `count`. Default: the call's read level. */
export function parseConsistencyOption(call: Call, arg: number, count: number = call.args.count): LevelOrError {
  if (count === arg) return readLevelIn(call, call.db);
  return count === arg + 2 && call.isWord(arg, 'level')
    ? parseAchievableConsistencyLevelArg(call, arg + 1)
    : { problem: SYNTAX_ERROR };
}

/**
 * Returns the consistency guarantee that this call achieved, if the client asked for it with a final `MET` flag. `arg`
 * is the index of the first name-value option.
 */
export function achievedConsistency(call: Call, arg: number): 'linearizable' | 'eventual' | undefined {
  const { count } = call.args;
  if ((count - arg) % 2 === 0 || !call.isWord(count - 1, 'met')) return undefined;
  return call.keyspace.mayBeStale ? 'eventual' : 'linearizable';
}

/** Like `parseConsistencyLevelArg`, but a standalone node also rejects a level that needs more than one replica. */
export function parseAchievableConsistencyLevelArg(call: Call, arg: number): LevelOrError {
  const level = parseConsistencyLevelArg(call, arg);
  const reason = typeof level === 'object' ? undefined : call.node.impossible(level);
  return reason === undefined ? level : { problem: `LEVEL ${reason}` };
}

/** Parses `[READ level] [WRITE level]` from argument `first` on. A string result is an error reply. */
export function parseLevelsChange(call: Call, first: number): LevelsChange | string {
  const change: LevelsChange = {};
  for (let arg = first; arg < call.args.count; arg += 2) {
    const access = call.isWord(arg, 'read') ? 'read' : call.isWord(arg, 'write') ? 'write' : undefined;
    if (access === undefined || access in change || arg + 1 === call.args.count) return SYNTAX_ERROR;
    const level = call.isWord(arg + 1, 'default') ? 'default' : parseConsistencyLevelArg(call, arg + 1);
    if (typeof level === 'object') return level.problem;
    change[access] = level;
  }
  return change;
}

function parseConsistencyLevelArg(call: Call, arg: number): LevelOrError {
  try {
    return parseLevel(call.text(arg));
  } catch (error) {
    if (!(error instanceof LevelError)) throw error;
    return { problem: `ERR ${error.message}` };
  }
}
