/**
 * WATCH and UNWATCH. In a cluster, WATCH asks the leader of each key for the key's version, which is one integer. It is
 * the timestamp of the key's record. For a key without a value it is a timestamp that later writes exceed, negated
 * (`@torc/node/store/purged-tombstones`). EXEC sends these versions to the leader, which compares them with its own.
 *
 * Equal versions validate the client's reads only if those came from the leader too. Therefore:
 * 1. While a connection watches keys, its reads go to the leader at every level (`../routing/levels.ts`).
 * 2. If one of them is served without the leader after all, EXEC returns nil. This holds for a read of any key, because
 *    a watched key may guard others.
 * 3. EXEC runs nothing after a failed WATCH, because a client that pipelines may not have seen the error.
 */
import { FIRST_HASHED_VERSION } from '@torc/node/store/record-store';
import type { EngineKey } from '@torc/storage/key';
import type { CommandArgs } from '../args.ts';
import type { Call } from '../call.ts';
import { holdReplyUntilReadValueCommits } from '../key-access.ts';
import type { ReplyRenderer } from '../render.ts';
import { elementsOf, isError, firstLineOf } from '../routing/reply-parsing.ts';
import type { Session } from '../session.ts';
import { copyKeyArg } from '../table/keys.ts';
import type { CommandTableRow } from '../table/row.ts';
import { MAX_QUEUED_BYTES, MAX_WATCHED_KEYS, Transaction, type WatchedKey } from '../transaction.ts';

const TOO_MANY = `ERR too many watched keys: the limit is ${MAX_WATCHED_KEYS} keys and ${MAX_QUEUED_BYTES} bytes per connection`;

const watch: CommandTableRow = {
  name: 'watch',
  flags: ['noscript', 'loading', 'stale', 'fast', 'allow_busy'],
  keySpecs: [{ flags: ['RO'], last: -1 }],
  since: '2.2.0',
  summary: 'Watches keys for changes until EXEC.',
  syntax: 'key ...',
  skipsQueue: true,
  comesAfterAll: true,
  isHintable: false,
  acrossSlots: 'list',
  isForwarded: ({ session }) => session.transaction?.isOpen !== true,
  onLeaderReply: rememberVersions,
  failed: (call) => rememberFailure(call, call.args),
  run(call): void {
    const { args, db, reply, session } = call;
    if (session.transaction?.isOpen === true) return reply.error('ERR WATCH inside MULTI is not allowed');
    if (args.count - 1 > MAX_WATCHED_KEYS) return rejectExcessKeys(session)(reply);
    const versions = Array.from({ length: args.count - 1 }, (_, i) =>
      versionToWatch(call, copyKeyArg(args, db, i + 1)),
    );
    if (call.origin.isForwarded) reply.value(versions.map(({ stamp, wasLive }) => (wasLive ? stamp : 0 - stamp)));
    else remember(session, versions)(reply);
  },
};

/** Whether a key was written, was deleted or has expired since WATCH. */
export function hasWatchedKeyChanged(call: Call, { key, stamp, wasLive }: WatchedKey): boolean {
  const now = versionOf(call, key);
  holdReplyUntilReadValueCommits(call);
  if (now.wasLive !== wasLive) return true;
  return wasLive || stamp >= FIRST_HASHED_VERSION ? now.stamp !== stamp : now.stamp > stamp;
}

function versionToWatch(call: Call, key: EngineKey): WatchedKey {
  const version = versionOf(call, key);
  if (version.wasLive) return version;
  return { ...version, stamp: Math.max(version.stamp, call.node.purged.floorOfLaterWrites(key)) };
}

function versionOf({ keyspace, view }: Call, key: EngineKey): WatchedKey {
  const { bucket, bytes, start, end } = key;
  const wasLive = keyspace.readMetadata(bucket, bytes, start, end, view);
  return { key, stamp: keyspace.stampOf(bucket, bytes, start, end), wasLive };
}

function rememberVersions(call: Call, args: CommandArgs, versions: Uint8Array): ReplyRenderer {
  const { db, session } = call;
  if (args.count - 1 > MAX_WATCHED_KEYS) return rejectExcessKeys(session);
  if (isError(versions)) {
    rememberFailure(call, args);
    return (reply) => reply.raw(versions);
  }
  const stamps = elementsOf(versions).map((element) => Number(firstLineOf(element)));
  const keys = stamps.map((stamp, i) => ({
    key: copyKeyArg(args, db, i + 1),
    stamp: Math.abs(stamp),
    wasLive: stamp > 0,
  }));
  return remember(session, keys);
}

function remember(session: Session, keys: readonly WatchedKey[]): ReplyRenderer {
  const transaction = session.transaction ?? new Transaction();
  if (!keys.every((key) => transaction.watch(key))) return rejectExcessKeys(session);
  session.transaction = transaction;
  return (reply) => reply.ok();
}

function rememberFailure({ db, session }: Call, args: CommandArgs): void {
  const transaction = (session.transaction ??= new Transaction());
  for (let arg = 1; arg < args.count && !transaction.hasFailed; arg += 1) {
    transaction.hasFailed = !transaction.missWatch(copyKeyArg(args, db, arg));
  }
}

/** Also fails the next EXEC, which may have been pipelined, and would run although some keys are not watched. */
function rejectExcessKeys(session: Session): ReplyRenderer {
  (session.transaction ??= new Transaction()).hasFailed = true;
  return (reply) => reply.error(TOO_MANY);
}

const unwatch: CommandTableRow = {
  name: 'unwatch',
  flags: ['noscript', 'loading', 'stale', 'fast', 'allow_busy'],
  since: '2.2.0',
  summary: 'Stops watching all keys.',
  run({ reply, session }): void {
    if (session.transaction?.isOpen === false) session.transaction = undefined;
    else session.transaction?.unwatch();
    reply.ok();
  },
};

export const WATCH_COMMANDS: readonly CommandTableRow[] = [watch, unwatch];
