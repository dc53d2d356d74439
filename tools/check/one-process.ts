/**
 * `one-process.ts LINES FILE…`: runs test files in this one process, and writes what the reporter says of them to LINES.
 *
 * It is `node --test --test-isolation=none`, but for one thing. The runner follows every promise that a test makes, with an
 * async hook, so that it can tell whose an uncaught error is; and simulations make millions, so that two fifths of their time
 * went into it. The hook is needed while files are loaded, where it tells which suite a test belongs to. Once tests run it is
 * switched off: an uncaught error still fails the run, under the name of no test.
 */
import { createWriteStream } from 'node:fs';
import { resolve } from 'node:path';
import { pipeline } from 'node:stream/promises';
import asyncHooks, { type AsyncHook } from 'node:async_hooks';
import process from 'node:process';
import fc from 'fast-check';
import reporter from './reporter.ts';

const { createHook } = asyncHooks;
let following: AsyncHook | undefined;
// The runner takes the function when it is loaded, and that is below.
asyncHooks.createHook = (callbacks) => {
  const hook = createHook(callbacks);
  following ??= hook;
  return hook;
};
const { run } = await import('node:test');
asyncHooks.createHook = createHook;

const seed = Number(process.env['TORC_SEED']);
if (Number.isInteger(seed)) fc.configureGlobal({ seed });

const [lines = '', ...files] = process.argv.slice(2);
const here = { files: files.map((file) => resolve(file)), isolation: 'none' };
const events = run(here);
// Everything is loaded when the first test begins.
events.once('test:start', () => following?.disable());
events.once('test:fail', () => {
  process.exitCode = 1;
});
await pipeline(events, reporter, createWriteStream(lines));
