/**
 * Runs the transcript of each command family on simulated Torc. `npm run test:commands -- hash` runs one family, and
 * `transcripts.gate.test.ts` checks the same files against Redis.
 */
import assert from 'node:assert/strict';
import { before, describe, test } from 'node:test';
import { TINY_TREE_SIZE_LIMITS_FOR_TESTS } from '@torc/collections/pages/tree-size-limits';
import { DATA_COMMANDS } from '@torc/commands/data-commands';
import { FAMILIES, type Family } from '../../support/transcripts/families.ts';
import { assertReplies, replay } from '../../support/transcripts/replay.ts';
import { type Layout, LAYOUTS, type Setup, SimulatedTorc } from '../../support/transcripts/simulated-torc.ts';

const TINY_PAGES = { treeSizes: TINY_TREE_SIZE_LIMITS_FOR_TESTS };

/** Pages do not depend on the layout, so the page sizes are spread over the rings. */
const SETUPS: Readonly<Record<string, Setup>> = {
  'on a standalone node': { layout: 'standalone' },
  'on a standalone node with tiny pages': { layout: 'standalone', ...TINY_PAGES },
  "on the default ring's leader": { layout: 'unsharded' },
  'on a follower of the default ring with tiny pages': { layout: 'unsharded', entryNode: 1, ...TINY_PAGES },
  'on a sharded ring': { layout: 'sharded' },
};

/** All families share one server for each setup, because a ring's start costs more than most families. */
const servers = new Map<Setup, SimulatedTorc>();

const COLLECTION_FAMILIES: ReadonlySet<string> = new Set([
  'geo',
  'hash',
  'json',
  'list',
  'set',
  'sorted-set',
  'stream',
]);

/** These commands need a long script that is running, or a random cursor from an earlier reply. Other tests do that. */
const ONLY_ERRORS: ReadonlySet<string> = new Set(['script|kill', 'function|kill', 'torc.feed|read']);

const COMMANDS = DATA_COMMANDS.flatMap((row) => row.subcommands ?? [row]);

for (const name of new Set([...COMMANDS.map(({ group }) => group), ...FAMILIES.map((family) => family.name)])) {
  const family = FAMILIES.find((found) => found.name === name);
  describe(`${name} commands`, () => {
    test('the recorded test cases include a successful call of every command', () => {
      const exchanges = family?.cases.flatMap((one) => one.exchanges) ?? [];
      const isCalled = (command: string): boolean =>
        exchanges.some(
          ({ request, reply }) =>
            `${request} `.startsWith(`${command.replace('|', ' ').toUpperCase()} `) &&
            (ONLY_ERRORS.has(command) || !reply.startsWith('(error)')),
        );
      const missing = COMMANDS.filter((row) => row.group === name && !isCalled(row.name)).map((row) => row.name);
      assert.deepEqual(missing, [], `add cases for ${missing.join(', ')} to transcripts/${name}.txt`);
    });

    if (family === undefined) return;
    if (COLLECTION_FAMILIES.has(name)) {
      test('the recorded test cases include collections that span several storage pages', () => {
        assert.ok(family.cases.some(({ tags }) => tags.includes('pages')));
      });
    }
    for (const [where, setup] of Object.entries(SETUPS)) describe(where, () => testFamily(family, setup));
  });
}

function testFamily({ path, cases }: Family, setup: Setup): void {
  let torc: SimulatedTorc;
  before(async () => {
    torc = servers.get(setup) ?? (await SimulatedTorc.start(setup));
    servers.set(setup, torc);
  });

  const mustReadPages = setup.treeSizes === TINY_TREE_SIZE_LIMITS_FOR_TESTS;
  for (const one of cases.filter(({ tags }) => runsIn(setup.layout, tags))) {
    test(one.title, async () => {
      const lookupsBefore = torc.pageLookups;
      assertReplies(path, await replay(torc, one));
      if (!mustReadPages || !one.tags.includes('pages')) return;
      assert.ok(torc.pageLookups - lookupsBefore > 1, 'the case is tagged [pages], but it did not read several pages');
    });
  }
}

/** A case without the tag of a layout runs in all of them. */
function runsIn(layout: Layout, tags: readonly string[]): boolean {
  return tags.includes(layout) || !LAYOUTS.some((one) => tags.includes(one));
}
