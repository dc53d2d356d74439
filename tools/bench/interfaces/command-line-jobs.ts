/** The bulk commands of the command line, each with its equivalent in RESP. */
import { execFile } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Redis } from 'ioredis';
import { nodeArgsOf } from '../built-torc.ts';
import { mainFileOf } from '../ring.ts';
import { type Job, runPipeline } from './job.ts';

const BATCH = 1000;
/** The keys of one `torc del`, which is about what `xargs` passes. */
const MAX_DELETED = 10_000;
const VALUE = 'v'.repeat(100);

export function commandLineJobs(port: number, client: Redis, folder: string, keyCount: number): Job[] {
  const keys = Array.from({ length: keyCount }, (_, n) => `key:${n}`);
  const deleted = keys.slice(0, MAX_DELETED);
  const [main, file] = [nodeArgsOf(mainFileOf()), join(folder, 'keys.jsonl')];
  const torc = (...args: string[]): Promise<unknown> =>
    promisify(execFile)(process.execPath, [...main, ...args, '--port', `${port}`], { maxBuffer: Infinity });
  const inBatches = async (all: readonly string[], commandOf: (key: string) => string[]): Promise<void> => {
    for (let at = 0; at < all.length; at += BATCH) await runPipeline(client, all.slice(at, at + BATCH).map(commandOf));
  };
  const set = (all: readonly string[]): Promise<void> => inBatches(all, (key) => ['set', key, VALUE]);
  const pages = (): AsyncIterable<string[]> => client.scanStream({ count: BATCH });
  async function* exportedLines(): AsyncIterable<string> {
    for await (const page of pages()) {
      const values = page.length === 0 ? [] : await client.mget(page);
      yield page.map((key, at) => `${JSON.stringify({ key, value: values[at] })}\n`).join('');
    }
  }
  return [
    {
      name: 'torc export',
      operations: keyCount,
      prepare: async () => (await client.dbsize()) === keyCount || client.flushall().then(() => set(keys)),
      other: () => torc('export', file, '--overwrite'),
      resp: () => writeFile(join(folder, 'scanned.jsonl'), exportedLines()),
    },
    { name: 'torc scan', operations: keyCount, other: () => torc('scan'), resp: () => Array.fromAsync(pages()) },
    {
      name: 'torc import',
      operations: keyCount,
      prepare: () => client.flushall(),
      other: () => torc('import', file),
      resp: () => set(keys),
    },
    {
      name: 'torc del',
      operations: deleted.length,
      prepare: () => set(deleted),
      other: () => torc('del', ...deleted),
      resp: () => inBatches(deleted, (key) => ['del', key]),
    },
  ];
}
