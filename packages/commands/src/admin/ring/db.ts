/** TORC.DB: the server side of `torc db`. */
import { SHARDING_LAYOUTS, standaloneDatabases } from '@torc/node/status/database-status';
import { type Budget, EVICTION_POLICIES, evictionPolicyNamed, parseRedisSize } from '@torc/node/eviction/budget';
import { SYNTAX_ERROR } from '../../args.ts';
import { COMMAND_REQUIRES_RING_ERROR } from '../../errors.ts';
import { renderError, type ReplyRenderer } from '../../render.ts';
import type { AdminCall, AdminContainerCommand } from '../admin-server.ts';
import { parseDatabaseNumbers } from './database-list.ts';
import { jsonOrErrorReply } from './json-reply.ts';

/** Maximum length of a list of databases. */
const MAX_CHARS = 100;

export const torcDb: AdminContainerCommand = {
  name: 'torc.db',
  since: '0.2.0',
  helpSince: '0.2.0',
  summary: 'Lists the databases, and changes their layouts and budgets; used by torc db.',
  shared: { flags: ['admin', 'stale', 'no_multi'], complexity: 'O(P) with P partitions' },
  subcommands: {
    list: {
      summary: 'Returns the databases with their layouts, sizes, leaders and recorded uses, as JSON.',
      run: ({ node, reply }) => jsonOrErrorReply(standaloneDatabases(node))(reply),
      async onRing({ node }, ring) {
        await node.member?.uses.readMajority();
        return jsonOrErrorReply(await ring.databases.list());
      },
    },
    clearuses: {
      since: '0.3.0',
      summary:
        'Discards the recorded uses that sharding would affect, in databases such as 3 or 1-15, and returns all databases as JSON.',
      syntax: 'databases',
      comesAfterAll: true,
      begin: (call) => withDatabases(call, (databases) => clearUses(call, databases)),
      run: ({ reply, result }) => (result as ReplyRenderer)(reply),
    },
    cache: {
      since: '0.3.0',
      summary:
        'Gives each of these databases its own budget, as a size and an eviction policy, and returns all databases as JSON.',
      syntax: 'databases size policy',
      comesAfterAll: true,
      begin(call) {
        const [maxBytes, policy] = [parseRedisSize(call.text(3)), evictionPolicyNamed(call.text(4))];
        if (maxBytes === undefined) return Promise.resolve(renderError('ERR invalid size: use bytes, 100mb or 2gb'));
        if (policy === undefined)
          return Promise.resolve(renderError(`ERR invalid policy: use one of ${EVICTION_POLICIES.join(', ')}`));
        return withDatabases(call, (databases) => setBudgets(call, databases, { maxBytes, policy }));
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
    layout: {
      summary: 'Starts to change the layout of databases, such as 3 or 1-15, and returns all databases as JSON.',
      syntax: 'databases <SHARDED | UNSHARDED>',
      run: ({ reply }) => reply.error(COMMAND_REQUIRES_RING_ERROR),
      async onRing(call, ring) {
        const layout = SHARDING_LAYOUTS.find((word) => call.isWord(3, word));
        if (layout === undefined) return renderError(SYNTAX_ERROR);
        return withDatabases(call, async (databases) =>
          jsonOrErrorReply(await ring.databases.setLayout(databases, layout)),
        );
      },
    },
    cancel: {
      since: '0.3.0',
      summary: 'Cancels the layout changes of databases, such as 3 or 1-15, and returns all databases as JSON.',
      syntax: 'databases',
      run: ({ reply }) => reply.error(COMMAND_REQUIRES_RING_ERROR),
      onRing: (call, ring) =>
        withDatabases(call, async (databases) => jsonOrErrorReply(await ring.databases.cancel(databases))),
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

async function setBudgets(
  { node, ringHost }: AdminCall,
  databases: readonly number[],
  budget: Budget | undefined,
): Promise<ReplyRenderer> {
  const message = await node.evictor.change({ caches: databases.map((db) => ({ db, budget })) });
  if (message !== undefined) return jsonOrErrorReply({ refused: 'unavailable', message });
  return jsonOrErrorReply((await ringHost?.ring.databases.list()) ?? standaloneDatabases(node));
}

async function clearUses({ node, ringHost }: AdminCall, databases: readonly number[]): Promise<ReplyRenderer> {
  const { member, uses } = node;
  // The clearing must be dated after the entries of members whose clocks are ahead.
  await member?.uses.exchangeWithAll();
  await uses.clear(databases);
  const isStored = (await member?.uses.exchangeWithAll()) ?? true;
  if (isStored) return jsonOrErrorReply((await ringHost?.ring.databases.list()) ?? standaloneDatabases(node));
  const message = 'the record was cleared on too few members: the others follow when they can be reached';
  return jsonOrErrorReply({ refused: 'unavailable', message });
}
