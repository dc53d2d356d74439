/** `npm run bench -- search`. A run takes minutes, so every result is printed when it is known. */
import assert from 'node:assert/strict';
import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { replyToText } from '@torc/testkit/clients/reply-reader';
import { startTorc } from '../contenders/torc.ts';
import { readMetrics, readResidentBytes } from '../counters.ts';
import { describeMachine } from '../machine.ts';
import { mainFileOf } from '../ring.ts';
import { makeDataRoot, writeResult } from '../run-folder.ts';
import { freePort } from '../server-process.ts';
import { machineText, mebibytesText, rateText } from '../text.ts';
import type { SearchOptions } from './options.ts';

const PIPELINE = 500;
const HITS = 20;
const VOCABULARY = 50_000;
const DIMENSIONS = 1536;
const DOCUMENTS = 'PREFIX 1 doc: SCHEMA group TAG kind TAG n NUMERIC body TEXT'.split(' ');
const VECTORS = `PREFIX 1 vec: SCHEMA v VECTOR FLAT 6 TYPE FLOAT32 DIM ${DIMENSIONS} DISTANCE_METRIC COSINE`.split(' ');

type Words = readonly (string | Buffer)[];
type Report = (title: string, figures: object, text: string) => void;

export async function benchSearch(options: SearchOptions): Promise<void> {
  const dataRoot = makeDataRoot(options.dataFolder);
  const [machine, folder, rows] = [describeMachine(dataRoot), join(dataRoot, 'torc'), [] as object[]];
  const report: Report = (title, figures, text) => {
    console.log(`${title}: ${text}`);
    rows.push({ title, ...figures });
  };
  mkdirSync(folder);
  const metricsPort = await freePort();
  const server = await startTorc(options.torcMain ?? mainFileOf(), folder, ['--metrics-port', String(metricsPort)]);
  try {
    using client = await RawRespClient.connect(server.port);
    await measure(client, options, report);
    const stallMs = 1000 * ((await readMetrics(metricsPort))['torc_event_loop_longest_stall_seconds'] ?? 0);
    const { peak } = readResidentBytes(server.pid);
    report('node', { peakBytes: peak, stallMs }, `peak ${mebibytesText(peak)}, longest stall ${stallMs.toFixed(0)} ms`);
  } finally {
    await server.kill();
    rmSync(folder, { recursive: true });
  }
  writeResult(options.jsonFile, { bench: 'search', machine, options, rows });
  process.stdout.write(machineText(machine, machine.runtime));
}

async function measure(client: RawRespClient, { documents, seconds }: SearchOptions, report: Report): Promise<void> {
  const groups = Math.floor(documents / HITS);
  const time = async (title: string, draw: () => Words): Promise<void> => {
    const figures = await timeSearches(client, draw, seconds);
    const { count, firstMs, medianMs, p99Ms } = figures;
    const times = `median ${medianMs.toFixed(2)} ms, p99 ${p99Ms.toFixed(2)} ms, first ${firstMs.toFixed(0)} ms`;
    report(title, figures, `${count} matches, ${times}`);
  };
  await build(client, 'docs', DOCUMENTS);
  const perSecond = await load(client, documents, (n) => {
    const body = Array.from({ length: 10 }, () => `w${below(VOCABULARY)}`).join(' ');
    return ['HSET', `doc:${n}`, 'group', `g${n % groups}`, 'kind', `k${n % 10}`, 'n', String(n), 'body', body];
  });
  report('indexed writes', { perSecond }, `${rateText(perSecond)} documents a second`);
  await time('one tag', () => ['docs', `@group:{g${below(groups)}}`]);
  await time('a range', () => ['docs', ((n) => `@n:[${n} (${n + HITS}]`)(below(documents - HITS))]);
  await time('one word, ranked', () => ['docs', `w${below(VOCABULARY)}`]);
  await time('a tenth of all', () => ['docs', `@kind:{k${below(10)}}`, 'SORTBY', 'n']);
  await build(client, 'vectors', VECTORS);
  const vector = (): Buffer => Buffer.from(Float32Array.from({ length: DIMENSIONS }, Math.random).buffer);
  await load(client, documents / 100, (n) => ['HSET', `vec:${n}`, 'v', vector()]);
  const nearest = ['vectors', '*=>[KNN 10 @v $v]', 'NOCONTENT', 'DIALECT', '2', 'PARAMS', '2', 'v'];
  await time('the ten nearest vectors', () => [...nearest, vector()]);
  const buildMs = await build(client, 'again', DOCUMENTS);
  report('a build', { buildMs }, `${(buildMs / 1000).toFixed(1)} s`);
}

/** Resolves to the time in ms until the index can be searched. */
async function build(client: RawRespClient, name: string, definition: Words): Promise<number> {
  const beganMs = performance.now();
  await client.command('FT.CREATE', name, ...definition);
  while (replyToText(await client.command('FT.SEARCH', name, 'absent', 'LIMIT', '0', '0')).includes('being built'));
  return performance.now() - beganMs;
}

/** Resolves to the writes per second. */
async function load(client: RawRespClient, count: number, commandOf: (n: number) => Words): Promise<number> {
  const beganMs = performance.now();
  for (let first = 0; first < count; first += PIPELINE) {
    const length = Math.min(PIPELINE, count - first);
    const replies = await Promise.all(Array.from({ length }, (_, at) => client.command(...commandOf(first + at))));
    for (const reply of replies) assert.equal(typeof reply, 'number', replyToText(reply));
  }
  return (1000 * count) / (performance.now() - beganMs);
}

/** The first search is timed apart, because it digests the memtables. */
async function timeSearches(
  client: RawRespClient,
  draw: () => Words,
  seconds: number,
): Promise<Record<'count' | 'firstMs' | 'medianMs' | 'p99Ms', number>> {
  let count = 0;
  const timeOne = async (): Promise<number> => {
    const [words, beganMs] = [draw(), performance.now()];
    const reply = await client.command('FT.SEARCH', ...words);
    const tookMs = performance.now() - beganMs;
    if (!Array.isArray(reply)) assert.fail(replyToText(reply));
    count = Number(reply[0]);
    return tookMs;
  };
  const [firstMs, times] = [await timeOne(), [] as number[]];
  for (const endMs = performance.now() + 1000 * seconds; performance.now() < endMs;) times.push(await timeOne());
  times.sort((a, b) => a - b);
  const at = (share: number): number => times[Math.floor(share * times.length)] as number;
  return { count, firstMs, medianMs: at(0.5), p99Ms: at(0.99) };
}

function below(limit: number): number {
  return Math.floor(Math.random() * limit);
}
