/** Lists prefixes in an embedded Torc and in Deno KV. Each stores small objects on disk. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { open } from 'torc';
import { keyNameOf } from '../load/load-connection.ts';
import { type PageTimes, timePages } from './pages.ts';

const BATCH_KEYS = 1000;

/** A key of Deno KV is a tuple, so a range of its one part stands for the prefix. */
const DENO_PROGRAM = `
  import { timePages } from ${JSON.stringify(new URL('pages.ts', import.meta.url).href)};
  const [folder, keys, valueBytes, seconds] = JSON.parse(Deno.args[0]);
  const kv = await Deno.openKv(folder + '.sqlite');
  for (let first = 0; first < keys; first += ${BATCH_KEYS}) {
    const batch = kv.atomic();
    for (let n = first; n < Math.min(keys, first + ${BATCH_KEYS}); n += 1)
      batch.set(['key:' + String(n).padStart(12, '0')], { n, text: 'x'.repeat(Math.min(valueBytes, 700)) });
    await batch.commit();
  }
  const list = async (prefix, limit) =>
    (await Array.fromAsync(kv.list({ start: [prefix], end: [prefix + '~'] }, { limit }))).length;
  console.log(JSON.stringify(await timePages(list, keys, seconds)));`;

const LOADED_AT_ONCE = 1000;

export interface EmbeddedRun {
  readonly folder: string;
  readonly keys: number;
  readonly valueBytes: number;
  readonly seconds: number;
}

export async function timeEmbeddedTorc({ folder, keys, valueBytes, seconds }: EmbeddedRun): Promise<PageTimes[]> {
  await using store = await open(folder);
  const view = store.json();
  for (let first = 0; first < keys; first += LOADED_AT_ONCE) {
    const numbers = Array.from({ length: Math.min(LOADED_AT_ONCE, keys - first) }, (_, at) => first + at);
    await view.putMany(numbers.map((n) => [keyNameOf(n), { n, text: 'x'.repeat(valueBytes) }]));
  }
  return await timePages(
    async (prefix, limit) => (await view.range({ prefix, limit }).toArray()).length,
    keys,
    seconds,
  );
}

export async function timeDenoKv({ folder, keys, valueBytes, seconds }: EmbeddedRun): Promise<PageTimes[]> {
  const args = [
    'eval',
    '--no-config',
    '--unstable-kv',
    DENO_PROGRAM,
    JSON.stringify([folder, keys, valueBytes, seconds]),
  ];
  const { stdout } = await promisify(execFile)('deno', args, { env: { ...process.env, DENO_NO_UPDATE_CHECK: '1' } });
  return JSON.parse(stdout) as PageTimes[];
}
