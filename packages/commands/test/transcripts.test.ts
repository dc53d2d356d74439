/**
 * Runs the transcript of each command family on simulated Torc. `npm run test:commands -- hash` runs one family, and
 * `transcripts.long.test.ts` checks the same files against Redis.
 */
import assert from 'node:assert/strict';
import { before, describe, test } from 'node:test';
import { DEFAULT_TREE_SIZE_LIMITS, TINY_TREE_SIZE_LIMITS_FOR_TESTS } from '@torc/collections/pages/tree-size-limits';
import { DATA_COMMANDS } from '../src/data-commands.ts';
import { FAMILIES, type Family } from './support/families.ts';
import { assertReplies, replay } from './support/replay.ts';
import { type Setup, SimulatedTorc } from './support/simulated-torc.ts';

/** The two rings are entered at different nodes, so that at least one of them forwards the commands for a key. */
const SETUPS: Readonly<Record<string, Setup>> = {
  'on a standalone node': { kind: 'standalone', treeSizes: DEFAULT_TREE_SIZE_LIMITS, entryNode: 0 },
  'on a standalone node with tiny pages': {
    kind: 'standalone',
    treeSizes: TINY_TREE_SIZE_LIMITS_FOR_TESTS,
    entryNode: 0,
  },
  'on a ring': { kind: 'ring', treeSizes: DEFAULT_TREE_SIZE_LIMITS, entryNode: 0 },
  'on a ring with tiny pages': { kind: 'ring', treeSizes: TINY_TREE_SIZE_LIMITS_FOR_TESTS, entryNode: 1 },
};

const COLLECTION_FAMILIES: ReadonlySet<string> = new Set(['geo', 'hash', 'list', 'set', 'sorted-set', 'stream']);

/** These commands succeed only while a long script runs, which the server's tests cover. */
const ONLY_ERRORS: ReadonlySet<string> = new Set(['script|kill', 'function|kill']);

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
    torc = await SimulatedTorc.start(setup);
  });

  const otherKind = setup.kind === 'ring' ? 'standalone' : 'ring';
  const mustReadPages = setup.treeSizes === TINY_TREE_SIZE_LIMITS_FOR_TESTS;
  for (const one of cases.filter(({ tags }) => !tags.includes(otherKind))) {
    test(one.title, async () => {
      const lookupsBefore = torc.pageLookups;
      assertReplies(path, await replay(torc, one));
      if (!mustReadPages || !one.tags.includes('pages')) return;
      assert.ok(torc.pageLookups - lookupsBefore > 1, 'the case is tagged [pages], but it did not read several pages');
    });
  }
}
