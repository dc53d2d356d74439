/**
 * Import and restore do not trust a library that the target's node lists: an interrupted attempt may have left it on a
 * minority of the nodes. Only a successful FUNCTION LOAD proves that a majority has it.
 */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { ErrorReply, type Reply } from '@torc/wire/resp/reply';
import { restoreFunctionLibraries } from '../../src/backup/users-and-libraries.ts';
import { NodeConnections } from '../../src/backup/node-connections.ts';
import { KeyWriter } from '../../src/import/key-writer.ts';
import { ImportTally } from '../../src/import/tally.ts';
import { ImportTarget } from '../../src/import/target/target.ts';
import { TargetDatabaseChecker } from '../../src/import/target/target-database-checker.ts';

const SOURCE = "#!lua name=lib\nredis.register_function('f', function() return 1 end)";
const OTHER_SOURCE = SOURCE.replace('return 1', 'return 2');

/** All requests are intercepted, so nothing connects to this address. */
const ASKED = { host: '127.0.0.1', port: 0, credentials: {} };

/** Stands for a ring in which only the node that is asked has the library `lib`. */
class Ring {
  onMajority: string | undefined;
  #onNode: string;

  constructor(onNode: string) {
    this.#onNode = onNode;
  }

  async answer(words: readonly unknown[]): Promise<Reply> {
    const [, action, ...rest] = words.map((word) => Buffer.from(word as string).toString());
    if (action === 'LIST') {
      return [['library_name', 'lib', 'library_code', this.#onNode].map((text) => Buffer.from(text))];
    }
    if (rest[0] !== 'REPLACE') return new ErrorReply("ERR Library 'lib' already exists");
    this.#onNode = rest[1] as string;
    this.onMajority = this.#onNode;
    return Buffer.from('lib');
  }
}

/** Returns the problems that the import reports. */
async function importInto(context: TestContext, ring: Ring): Promise<string[]> {
  const problems: string[] = [];
  const target = new ImportTarget(ASKED, assert.fail);
  context.mock.method(target, 'attempt', (_: number, ...words: unknown[]) => ring.answer(words));
  const tally = new ImportTally((line) => problems.push(line));
  await new KeyWriter(target, tally, new TargetDatabaseChecker(target, undefined), false).library(Buffer.from(SOURCE));
  return problems;
}

/** Returns the names of the libraries that the restore has left as they were. */
function restoreInto(context: TestContext, ring: Ring): Promise<string[]> {
  const link = new NodeConnections(ASKED);
  context.mock.method(link, 'ask', (words: readonly unknown[]) => ring.answer(words));
  return restoreFunctionLibraries(link, [{ name: 'lib', source: SOURCE }], false);
}

for (const [name, copyInto] of Object.entries({ 'an import': importInto, 'a restore': restoreInto })) {
  test(`${name} stores a function library on a majority, even if one node already has it`, async (context) => {
    const ring = new Ring(SOURCE);
    assert.deepEqual(await copyInto(context, ring), []);
    assert.equal(ring.onMajority, SOURCE);
  });

  test(`${name} reports, and does not replace, a same-named function library with other code`, async (context) => {
    const ring = new Ring(OTHER_SOURCE);
    assert.match((await copyInto(context, ring)).join(), /\blib\b/);
    assert.equal(ring.onMajority, undefined);
  });
}
