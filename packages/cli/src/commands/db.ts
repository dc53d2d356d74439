/** `torc db`: lists the databases, and changes their layouts, budgets, levels and feeds. */
import process from 'node:process';
import { durationText } from '@torc/base/quantity-text';
import { ErrorReply } from '@torc/wire/resp/reply';
import { Argument, Command, Option } from 'commander';
import type { DatabaseStatus, ShardingLayout } from '@torc/server/status';
import { shardingLayoutChangeProblems } from '@torc/server/health/database-text';
import { EVICTION_POLICIES, MAX_BUDGET_BYTES } from '@torc/server/serve-defaults';
import { parseDatabaseList } from '@torc/server/settings/database-list';
import { escapeByteString } from '@torc/base/bytes';
import { sendCommandToNode } from '../ask-node.ts';
import { sendAdminCommandForJson, MembershipChangePoller } from '../membership-changes/ask-changes.ts';
import {
  affectedCommandsText,
  checkDatabasesSafeToShard,
  shardingWarnings,
  shardingSafetyText,
} from '../layout/sharding-warnings.ts';
import { pendingMemberLines, waitForPendingMembers } from '../layout/pending-members.ts';
import { waitForShardingLayoutChanges, pendingShardingLayoutChangeLines } from '../layout/wait-for-layouts.ts';
import { printMembershipChangeRefusal } from '../membership-changes/run-membership-change.ts';
import { parseLevel } from '../flags/data-flags.ts';
import { parseDatabasesArgument } from '../flags/database-list.ts';
import { parseDuration, parseSize } from '../flags/flag-values.ts';
import { addNodeConnectionOptions, type NodeConnectionFlags } from '../flags/node-flags.ts';
import { runAndPrintExpectedErrors } from '../keys/with-store.ts';
import { printJson } from '../print-json.ts';
import { numericCell, renderTable, sizeCell } from '../table.ts';
import { restrictFlags } from '../flags/mode-flags.ts';
import { addExamples } from '../command-help.ts';

const LAYOUTS = { shard: 'sharded', unshard: 'unsharded' } as const satisfies Record<string, ShardingLayout>;

const OTHER_ACTIONS = ['cancel', 'clear-uses', 'cache', 'uncache', 'levels', 'feed', 'unfeed'] as const;

type Action = keyof typeof LAYOUTS | 'list' | (typeof OTHER_ACTIONS)[number];
type DbFlags = NodeConnectionFlags & {
  readonly force: boolean;
  readonly wait: boolean;
  readonly max?: number;
  readonly policy?: string;
  readonly read?: string;
  readonly write?: string;
  readonly timeout?: number;
  readonly keep?: number;
};

export function dbCommand(): Command {
  const command = new Command('db')
    .summary('list the databases, or change their layouts, budgets, levels and feeds')
    .description(
      'List the databases, or change their layouts while they serve. A sharded database spreads its keys over all nodes. An unsharded database has one leader and must fit on one disk, but transactions and scripts can use any of its keys. "cache" gives a database its own size budget and eviction policy, in place of maxmemory, and "uncache" removes them. "levels" sets its default consistency levels. "feed" starts its change feed, and "unfeed" stops it.',
    )
    .addArgument(new Argument('[action]').choices(['list', ...Object.keys(LAYOUTS), ...OTHER_ACTIONS]).default('list'))
    .argument('[databases]', 'database numbers, such as 3, 1-15 or 1,4-6', parseDatabasesArgument)
    .option('--max <size>', 'for "cache": limit on the live data of each database on each node; 0 means none', (text) =>
      parseSize(text, 0, MAX_BUDGET_BYTES),
    )
    .addOption(
      new Option(
        '--policy <policy>',
        'for "cache": which keys are evicted (default: unchanged, or allkeys-lru for a new budget)',
      ).choices(EVICTION_POLICIES),
    )
    .option('--read <level>', 'for "levels": the level of reads, or "default" for that of each node', parseDefaultLevel)
    .option('--write <level>', 'for "levels": the level of writes, or "default"', parseDefaultLevel)
    .option(
      '--timeout <time>',
      'for "levels", "cache" and "uncache": wait this long for every member to store the change, and fail if one has not',
      parseDuration,
    )
    .option(
      '--keep <time>',
      'for "feed": how long changes are kept (default: unchanged, or 24h for a new feed)',
      parseDuration,
    )
    .option('--force', 'shard a database although it has run commands that would then fail', false)
    .option('--no-wait', 'exit as soon as the change has started')
    .option('--json', 'print the output as JSON', false);
  addNodeConnectionOptions(command);
  addExamples(command, {
    examples: [
      ['torc db', 'list the databases'],
      ['torc db shard 15', 'spread the keys of database 15 over all nodes'],
      ['torc db unshard 15', 'keep them in one partition instead'],
      ['torc db clear-uses 15', 'forget the commands that argue against sharding it'],
      ['torc db cache 15 --max 10gb', 'evict the least recently used keys of database 15 above 10 GiB'],
      ['torc db uncache 15', 'stop doing so'],
      ['torc db levels 15 --write strict', 'reject its writes without a majority'],
      ['torc db levels 15 --read strict --timeout 1m', 'fail unless every member has the level within a minute'],
      ['torc db levels 15 --read default --write default', 'use the levels of each node again'],
      ['torc db feed 15 --keep 6h', 'log the names of its changed keys, for torc changes'],
      ['torc db unfeed 15', 'stop doing so'],
    ],
    notes: [
      'A change of layout needs every member to be up, and continues if you interrupt this command. Clients wait once or twice, usually for well under a second. "cancel" ends a change that has not taken effect. After a change, the ring may be unable to return to an earlier release.',
    ],
  });
  return command.action(run);
}

function run(action: Action, list: string | undefined, flags: DbFlags, command: Command): Promise<void> {
  const levels = [...(flags.read ? ['READ', flags.read] : []), ...(flags.write ? ['WRITE', flags.write] : [])];
  const changesSettings = levels.length > 0 || action === 'cache' || action === 'uncache';
  restrictFlags(command, ['--read', '--write'], action === 'levels', 'torc db levels');
  restrictFlags(command, ['--max', '--policy'], action === 'cache', 'torc db cache');
  restrictFlags(command, ['--timeout'], changesSettings, 'changes with torc db levels, cache and uncache');
  restrictFlags(command, ['--keep'], action === 'feed', 'torc db feed');
  restrictFlags(command, ['--force'], action === 'shard', 'torc db shard');
  restrictFlags(command, ['--no-wait'], action in LAYOUTS, 'torc db shard and unshard');
  if (action === 'list' && list !== undefined) command.error('error: torc db list takes no databases');
  if (action === 'list' || (action === 'levels' && levels.length === 0))
    return runAndPrintExpectedErrors(() => show(flags, ['LIST']));
  if (list === undefined) return command.error(`error: missing databases: use torc db ${action} 1-15, for example`);
  if (action === 'cancel') return runAndPrintExpectedErrors(() => show(flags, ['CANCEL', list]));
  if (action === 'clear-uses') return runAndPrintExpectedErrors(() => show(flags, ['CLEARUSES', list]));
  if (action === 'uncache') return runAndPrintExpectedErrors(() => changeSettings(flags, 'UNCACHE', list));
  if (action === 'levels') return runAndPrintExpectedErrors(() => changeSettings(flags, 'LEVELS', list, ...levels));
  if (action === 'feed' || action === 'unfeed') return runAndPrintExpectedErrors(() => editFeeds(flags, action, list));
  if (action === 'cache') {
    const budget = [flags.max, flags.policy].flatMap((value) => value?.toString() ?? []);
    if (budget.length === 0)
      return command.error(`error: missing budget: use torc db cache ${list} --max 10gb, for example`);
    return runAndPrintExpectedErrors(() => changeSettings(flags, 'CACHE', list, ...budget));
  }
  return runAndPrintExpectedErrors(async () => {
    const refusal = action === 'shard' ? await checkDatabasesSafeToShard(flags, list) : undefined;
    return refusal === undefined
      ? change(flags, list, LAYOUTS[action])
      : printMembershipChangeRefusal(refusal, flags.json);
  });
}

function parseDefaultLevel(text: string): string {
  return text === 'default' ? text : String(parseLevel(text));
}

async function show(flags: NodeConnectionFlags, words: readonly string[]): Promise<number> {
  const all = await sendAdminCommandForJson<readonly DatabaseStatus[]>(flags, 'TORC.DB', ...words);
  if ('refused' in all) return printMembershipChangeRefusal(all, flags.json);
  print(all, flags);
  return 0;
}

/** A majority suffices, so that settings can be changed during an outage. Only `--timeout` asks for every member. */
async function changeSettings(flags: DbFlags, action: string, list: string, ...values: string[]): Promise<number> {
  const wanted = parseDatabaseList(list);
  const stored = await sendAdminCommandForJson<readonly DatabaseStatus[]>(flags, 'TORC.DB', action, list, ...values);
  if ('refused' in stored) return printMembershipChangeRefusal(stored, flags.json);
  const all = await waitForPendingMembers(new MembershipChangePoller(flags), stored, wanted, flags.timeout ?? 0);
  print(all, flags);
  const pending = pendingMemberLines(all.filter(({ db }) => wanted.includes(db)));
  const advice = flags.timeout === undefined ? '; add --timeout to wait for that' : '';
  for (const line of pending) process.stderr.write(`torc: ${line}: the change completes on reconnection${advice}\n`);
  return pending.length > 0 && flags.timeout !== undefined ? 1 : 0;
}

async function editFeeds(flags: DbFlags, action: 'feed' | 'unfeed', list: string): Promise<number> {
  const keep = flags.keep === undefined ? [] : ['KEEP', String(Math.ceil(flags.keep / 1000))];
  const words = action === 'feed' ? ['START', ...keep] : ['STOP'];
  for (const db of parseDatabaseList(list)) {
    const reply = await sendCommandToNode({ ...flags, db }, ['TORC.FEED', ...words]);
    if (!(reply instanceof ErrorReply)) continue;
    process.stderr.write(`torc: database ${db}: ${reply.text}\n`);
    return 1;
  }
  return show(flags, ['LIST']);
}

async function change(flags: DbFlags, list: string, layout: ShardingLayout): Promise<number> {
  const wanted = parseDatabaseList(list);
  const begun = await sendAdminCommandForJson<readonly DatabaseStatus[]>(flags, 'TORC.DB', 'LAYOUT', list, layout);
  if ('refused' in begun) return printMembershipChangeRefusal(begun, flags.json);
  const all = flags.wait ? await waitForShardingLayoutChanges(new MembershipChangePoller(flags), begun, wanted) : begun;
  print(all, flags);
  const lacking = all.filter((one) => wanted.includes(one.db) && (one.change ?? one).layout !== layout);
  if (lacking.length === 0) return 0;
  process.stderr.write(`torc: the change of database ${lacking.map(({ db }) => db).join(', ')} was cancelled\n`);
  return 1;
}

function print(all: readonly DatabaseStatus[], { json }: NodeConnectionFlags): void {
  if (json) printJson({ databases: all });
  else process.stdout.write(listText(all));
}

function listText(all: readonly DatabaseStatus[]): string {
  const rows = all.map(({ db, name, layout, isClosed, keys, bytes, leader, use }) => ({
    DB: db,
    NAME: name,
    LAYOUT: isClosed ? `${layout}, closed` : layout,
    KEYS: keys ?? numericCell('?'),
    SIZE: sizeCell(bytes ?? undefined),
    LEADER: leader ?? '-',
    'IF SHARDED': shardingSafetyText(use),
  }));
  const notes = [
    'KEYS and SIZE are estimates for one copy. SIZE counts recent writes before compression.',
    ...pendingShardingLayoutChangeLines(all),
    ...pendingMemberLines(all),
    ...shardingWarnings(all),
    ...shardingLayoutChangeProblems(all.filter(({ isClosed }) => isClosed).map(({ db }) => db)),
  ];
  const sections = [affectedCommandsText, budgetsText, levelsText, keyIndexText, searchIndexesText, feedsText].map(
    (text) => text(all),
  );
  return `${renderTable(rows)}\n${notes.join('\n')}\n${sections.join('')}`;
}

function budgetsText(all: readonly DatabaseStatus[]): string {
  const rows = all.flatMap(({ db, cache }) => {
    if (cache === undefined) return [];
    const { maxBytes, policy, liveBytes } = cache;
    const budget = maxBytes === 0 ? numericCell('none') : sizeCell(maxBytes);
    return [
      { DB: db, BUDGET: budget, USED: liveBytes === null ? numericCell('-') : sizeCell(liveBytes), POLICY: policy },
    ];
  });
  const note = 'USED is the uncompressed live data on this node. All other databases share maxmemory.';
  return rows.length === 0 ? '' : `\n${renderTable(rows)}\n${note}\n`;
}

function keyIndexText(all: readonly DatabaseStatus[]): string {
  const rows = all.flatMap(({ db, keyIndex }) => {
    if (keyIndex === undefined) return [];
    const built = numericCell(`${Math.floor(100 * keyIndex.progress)} %`);
    return [{ DB: db, 'KEY INDEX': keyIndex.state, BUILT: built, SIZE: sizeCell(keyIndex.sizeBytes) }];
  });
  return rows.length === 0 ? '' : `\n${renderTable(rows)}\nEach node has its own key index. These are this node's.\n`;
}

function searchIndexesText(all: readonly DatabaseStatus[]): string {
  const rows = all.flatMap(({ db, searchIndexes = [] }) =>
    searchIndexes.map(({ name, progress }) => {
      const built = numericCell(`${Math.floor(100 * progress)} %`);
      return { DB: db, 'SEARCH INDEX': escapeByteString(name), BUILT: built };
    }),
  );
  return rows.length === 0 ? '' : `\n${renderTable(rows)}\nBUILT covers the replicas on this node.\n`;
}

function feedsText(all: readonly DatabaseStatus[]): string {
  const rows = all.flatMap(({ db, feed }) => {
    if (feed === undefined) return [];
    const [keep, oldest, lag] = [feed.keepSeconds || null, feed.ageSeconds, feed.lagSeconds || null].map((time) =>
      time === null ? '-' : durationText(time),
    );
    return [{ DB: db, FEED: feed.state, KEEP: keep, SIZE: sizeCell(feed.sizeBytes), OLDEST: oldest, LAG: lag }];
  });
  const note =
    'SIZE is that of one copy, before compression. LAG is that of the slowest reader in the last minute.\n' +
    'Repeat torc db feed or unfeed for a partial feed.';
  return rows.length === 0 ? '' : `\n${renderTable(rows)}\n${note}\n`;
}

function levelsText(all: readonly DatabaseStatus[]): string {
  const rows = all.flatMap(({ db, levels }) =>
    levels ? [{ DB: db, READ: String(levels.read ?? 'default'), WRITE: String(levels.write ?? 'default') }] : [],
  );
  const note = 'All other consistency levels follow --read-level and --write-level of each node.';
  return rows.length === 0 ? '' : `\n${renderTable(rows)}\n${note}\n`;
}
