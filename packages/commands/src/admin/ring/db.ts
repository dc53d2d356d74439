/** TORC.DB: the server side of `torc db`. */
import { memberOf } from '@torc/control/member';
import { usageWithoutKeys } from '@torc/node/usage/multi-slot-usage-record';
import { type LevelsChange, requirementsOf, unmetRequirement } from '@torc/node/levels/default-levels';
import type { RefusedTopologyChange } from '@torc/ring/membership/change-results';
import { type DatabaseStatus, SHARDING_LAYOUTS, standaloneDatabases } from '@torc/control/status/database-status';
import type { BudgetFlags } from '@torc/node/eviction/budget-flags';
import { EVICTION_POLICIES, evictionPolicyNamed, parseRedisSize } from '@torc/node/eviction/budget';
import { SYNTAX_ERROR } from '../../args.ts';
import { COMMAND_REQUIRES_RING_ERROR } from '../../errors.ts';
import { readFeedStatus } from '../../feed/feed-shares.ts';
import { defineAsyncCommandHandlers } from '../../keys/walk.ts';
import { renderError, type ReplyRenderer } from '../../render.ts';
import { parseLevelsChange } from '../../routing/levels.ts';
import type { AdminCall, AdminContainerCommand } from '../admin-server.ts';
import { parseDatabaseNumbers } from './database-list.ts';
import { jsonOrErrorReply } from './json-reply.ts';

/** Maximum length of a list of databases. */
const MAX_CHARS = 100;

/** A database without its leaders must not hold up the list. */
const FEED_STATUS_MS = 1000;

export const torcDb: AdminContainerCommand = {
  name: 'torc.db',
  since: '0.2.0',
  helpSince: '0.2.0',
  summary: 'Lists the databases, and changes their layouts, budgets and levels; used by torc db.',
  shared: { flags: ['admin', 'stale', 'no_multi'], complexity: 'O(P) with P partitions' },
  subcommands: {
    list: {
      summary: 'Returns the databases with their layouts, sizes, leaders and recorded uses, as JSON.',
      ...defineAsyncCommandHandlers(listWithFeeds),
    },
    clearuses: {
      since: '0.3.0',
      summary:
        'Discards the recorded uses that sharding would affect, in databases such as 3 or 1-15, and returns all databases as JSON.',
      syntax: 'databases',
      comesAfterAll: true,
      begin: (call) => withDatabases(call, (databases) => editUses(call, () => call.node.uses.clear(databases))),
      run: ({ reply, result }) => (result as ReplyRenderer)(reply),
    },
    markunknown: {
      since: '0.4.0',
      summary:
        'Records that databases, such as 3 or 1-15, have data whose uses are unknown, so that no policy shards them, and returns all databases as JSON.',
      syntax: 'databases',
      comesAfterAll: true,
      begin: (call) =>
        withDatabases(call, (databases) => editUses(call, () => call.node.uses.markUnrecorded(databases))),
      run: ({ reply, result }) => (result as ReplyRenderer)(reply),
    },
    cache: {
      since: '0.3.0',
      summary:
        'Gives each of these databases its own budget, or changes the size or the eviction policy of that budget, and returns all databases as JSON. The first policy is allkeys-lru by default.',
      syntax: 'databases <size [policy] | policy>',
      comesAfterAll: true,
      begin(call) {
        const budget = parseBudget(call);
        if (typeof budget === 'string') return Promise.resolve(renderError(budget));
        return withDatabases(call, (databases) => setBudgets(call, databases, budget));
      },
      run: ({ reply, result }) => (result as ReplyRenderer)(reply),
    },
    uncache: {
      since: '0.3.0',
      summary: 'Makes databases share maxmemory and its policy again, and returns all databases as JSON.',
      syntax: 'databases',
      comesAfterAll: true,
      begin: (call) => withDatabases(call, (databases) => setBudgets(call, databases, undefined)),
      run: ({ reply, result }) => (result as ReplyRenderer)(reply),
    },
    levels: {
      since: '0.5.0',
      summary:
        'Sets the default consistency levels of databases, or removes one with DEFAULT, and returns all databases as JSON. Their pendingMembers have not confirmed the change.',
      syntax: 'databases [READ level] [WRITE level]',
      comesAfterAll: true,
      begin(call) {
        const change = parseLevelsChange(call, 3);
        if (typeof change === 'string') return Promise.resolve(renderError(change));
        return withDatabases(call, async (databases) => {
          const refusal = await setLevels(call, databases, change);
          return refusal === undefined ? listDatabases(call) : jsonOrErrorReply(refusal);
        });
      },
      run: ({ reply, result }) => (result as ReplyRenderer)(reply),
    },
    layout: {
      summary: 'Starts to change the layout of databases, such as 3 or 1-15, and returns all databases as JSON.',
      syntax: 'databases <SHARDED | UNSHARDED>',
      run: ({ reply }) => reply.error(COMMAND_REQUIRES_RING_ERROR),
      async onRing(call, ring) {
        const layout = SHARDING_LAYOUTS.find((word) => call.isWord(3, word));
        if (layout === undefined) return renderError(SYNTAX_ERROR);
        return withDatabases(call, async (databases) =>
          databasesReply(call, await ring.databases.setLayout(databases, layout)),
        );
      },
    },
    cancel: {
      since: '0.3.0',
      summary: 'Cancels the layout changes of databases, such as 3 or 1-15, and returns all databases as JSON.',
      syntax: 'databases',
      run: ({ reply }) => reply.error(COMMAND_REQUIRES_RING_ERROR),
      onRing: (call, ring) =>
        withDatabases(call, async (databases) => databasesReply(call, await ring.databases.cancel(databases))),
    },
  },
};

/** Passes the call's list of databases to `work`, or answers with an error if it is invalid. */
async function withDatabases(
  call: AdminCall,
  work: (databases: readonly number[]) => Promise<ReplyRenderer>,
): Promise<ReplyRenderer> {
  const databases = parseDatabaseNumbers(call.text(2, MAX_CHARS));
  return typeof databases === 'string' ? renderError(`ERR ${databases}`) : work(databases);
}

/** A string result is an error reply. */
function parseBudget(call: AdminCall): BudgetFlags | string {
  const policy = evictionPolicyNamed(call.text(call.args.count - 1));
  if (call.args.count === 4 && policy !== undefined) return { policy };
  const maxBytes = parseRedisSize(call.text(3));
  if (maxBytes === undefined) return 'ERR invalid size: use bytes, 100mb or 2gb';
  if (call.args.count === 5 && policy === undefined)
    return `ERR invalid policy: use one of ${EVICTION_POLICIES.join(', ')}`;
  return { maxBytes, policy };
}

async function setBudgets(
  call: AdminCall,
  databases: readonly number[],
  budget: BudgetFlags | undefined,
): Promise<ReplyRenderer> {
  const { evictor } = call.node;
  if (budget !== undefined && budget.maxBytes === undefined && (await evictor.readSettings())) {
    const db = databases.find((one) => evictor.settings.cacheOf(one) === undefined);
    if (db !== undefined)
      return jsonOrErrorReply({
        refused: 'invalid',
        message: `database ${db} has no budget of its own yet: give a size too`,
      });
  }
  const message = await evictor.change({ caches: databases.map((db) => ({ db, budget })) });
  if (message !== undefined) return jsonOrErrorReply({ refused: 'unavailable', message });
  return listDatabases(call);
}

async function setLevels(
  { node }: AdminCall,
  databases: readonly number[],
  change: LevelsChange,
): Promise<RefusedTopologyChange | undefined> {
  const member = memberOf(node);
  if (member !== undefined) return member.levels.change(databases, change);
  const unmet = unmetRequirement(requirementsOf(change), 1);
  if (unmet !== undefined)
    return { refused: 'invalid', message: `${unmet}, but a standalone node has 1: choose a lower level` };
  await node.levels.change(databases, change);
  return undefined;
}

async function editUses(call: AdminCall, edit: () => Promise<void>): Promise<ReplyRenderer> {
  const member = memberOf(call.node);
  // The edit must be dated after the entries of members whose clocks are ahead.
  await member?.uses.exchangeWithAll();
  await edit();
  const isStored = (await member?.uses.exchangeWithAll()) ?? true;
  if (isStored) return listDatabases(call);
  const message = 'the record was changed on too few members: the others follow when they can be reached';
  return jsonOrErrorReply({ refused: 'unavailable', message });
}

async function listWithFeeds(call: AdminCall): Promise<ReplyRenderer> {
  const { node, ringHost } = call;
  await memberOf(node)?.uses.readMajority();
  const all = (await ringHost?.ring.databases.list()) ?? standaloneDatabases(node);
  if ('refused' in all) return databasesReply(call, all);
  const withFeed = async (database: DatabaseStatus): Promise<DatabaseStatus> => {
    const feed = await readFeedStatus(call, database.db, FEED_STATUS_MS);
    return 'outcome' in feed || (feed.state === 'off' && feed.sizeBytes === 0) ? database : { ...database, feed };
  };
  return databasesReply(call, await Promise.all(all.map(withFeed)));
}

async function listDatabases(call: AdminCall): Promise<ReplyRenderer> {
  return databasesReply(call, (await call.ringHost?.ring.databases.list()) ?? standaloneDatabases(call.node));
}

/** Recorded keys are truncated, so they cannot be checked one by one against the user's key patterns. */
function databasesReply({ session }: AdminCall, all: readonly DatabaseStatus[] | RefusedTopologyChange): ReplyRenderer {
  if ('refused' in all) return jsonOrErrorReply(all);
  return jsonOrErrorReply(
    all.map((one) => (one.use && session.visibleKeys(one.db) ? { ...one, use: usageWithoutKeys(one.use) } : one)),
  );
}
