/**
 * `one-process.ts real-time|virtual-time LINES FILE…`: runs test files in this process, and writes the reporter's
 * output to the file LINES.
 *
 * It works like `node --test --test-isolation=none`, except that it disables the test runner's async hook for tests on
 * virtual time. That hook tracks every promise, in order to attribute uncaught errors to tests. Simulations create
 * millions of promises, and would spend two fifths of their time in the hook. With the hook disabled, an uncaught error
 * still fails the run, but is not attributed to a test.
 *
 * The hook is disabled only when the first test starts. While the files are loading, the runner needs it to assign
 * tests to suites.
 */
import { createWriteStream, readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { pipeline } from 'node:stream/promises';
import asyncHooks, { type AsyncHook } from 'node:async_hooks';
import process from 'node:process';
import { reporter } from './reporter.ts';

const { createHook } = asyncHooks;
let following: AsyncHook | undefined;
// Wrap `createHook` to get hold of the test runner's async hook, which is disabled later for speed. This must precede
// the import of `node:test`, which saves its own reference to `createHook`.
asyncHooks.createHook = (callbacks) => {
  const hook = createHook(callbacks);
  following ??= hook;
  return hook;
};
const { run } = await import('node:test');
asyncHooks.createHook = createHook;

const [mode, lines = '', ...files] = process.argv.slice(2);
const seed = Number(process.env['TORC_SEED']);
if (Number.isInteger(seed) && files.some((file) => readFileSync(file, 'utf8').includes('fast-check'))) {
  (await import('fast-check')).configureGlobal({ seed });
}

const paths = files.map((file) => resolve(file));
const events = run({ files: paths, isolation: 'none' });
if (mode === 'virtual-time') events.once('test:start', () => following?.disable());
events.once('test:fail', () => {
  process.exitCode = 1;
});
await pipeline(events, reporter, createWriteStream(lines));
// The runner ignores an error that a file throws after its first test is registered. A second import rethrows it.
for (const file of paths) await import(pathToFileURL(file).href);
