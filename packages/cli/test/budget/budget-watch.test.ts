/** Tests the verdicts that depend on timing or on failures, with scripted replies to TORC.BUDGETS. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { MemberBudgets } from '@torc/server/admin/budgets';
import { BudgetWatch } from '../../src/budget/budget-watch.ts';
import { LoadSize } from '../../src/budget/load-size.ts';

const MIB = 1024 * 1024;

/** A node with a `maxmemory` of 100 MiB, whose keys have 1 MiB each. */
function node(keys: number, { evicted = 0, from = 0, runId = 'first', limit = 100, counted = 1 } = {}): MemberBudgets {
  const budget = { db: null, maxBytes: 100 * MIB, policy: 'allkeys-lru', isEvicting: false } as const;
  return {
    runId,
    actor: 1,
    timeMs: 0,
    budgets: [{ ...budget, databases: [0], limitBytes: limit * MIB }],
    sizes: [{ db: 0, countedShare: counted, shares: { 1: 1 }, liveBytes: { 1: keys * MIB } }],
    evictions: [{ db: from, keys: evicted, newestWriteMs: 0, bytes: { 1: evicted * MIB } }],
  };
}

/** The first report precedes a load into database 0, and the last one is repeated. Notes begin with `note:`. */
const CASES: Readonly<Record<string, readonly [readonly MemberBudgets[], RegExp]>> = {
  'evictions before the load are ignored': [[node(0, { evicted: 9 }), node(99, { evicted: 9 })], /^$/],
  'evictions for another budget are ignored': [[node(0), node(99, { evicted: 9, from: 1 })], /^$/],
  'evictions that begin after the last write count': [
    [node(0), node(103), node(99, { evicted: 4 })],
    /^the target has evicted 4 keys; .* maxmemory 114mb$/,
  ],
  'a leader that is still counting is awaited': [
    [node(0), node(50, { counted: 0.5 }), node(99, { evicted: 4 })],
    /^the target has evicted 4 keys/,
  ],
  'data that stay above the budget count as lost': [[node(0), node(103)], /^the target is above its budget/],
  'evictions count although the budget was removed meanwhile': [
    [node(0), { ...node(0, { evicted: 4 }), budgets: [], sizes: [] }],
    /^the target has evicted 4 keys/,
  ],
  'a restart of a nearly full node is a failure': [[node(0), node(99, { runId: 'second' })], /^the target may have/],
  'a restart of a node with room is only noted': [[node(0), node(50, { runId: 'second' })], /^note: not every[^\n]*$/],
  'a small disk is named as the cause': [[node(0), node(19, { evicted: 4, limit: 20 })], /allows only 20.0 MiB/],
  'a target without TORC.BUDGETS is only noted': [[], /^note: evictions will go unnoticed[^\n]*$/],
};

for (const [title, [reports, expected]] of Object.entries(CASES)) {
  test(title, async () => {
    const replies = reports.map((report) => Buffer.from(JSON.stringify({ members: [report] })));
    const notes: string[] = [];
    const watch = await BudgetWatch.start({
      ask: () => Promise.resolve(replies.length > 1 ? replies.shift() : replies[0]),
      note: (line) => notes.push(line),
      replaces: false,
      settling: { pausesMs: [0, 0] },
    });
    const problems = await watch.finish([0], () => new LoadSize());
    assert.match([...problems, ...notes].join('\n'), expected);
  });
}
