/** The part `vectors`: exact nearest neighbours in Torc, and in pgvector without an approximate index. */
import assert from 'node:assert/strict';
import { pipeline } from 'node:stream/promises';
import { seededRandom } from '@torc/base/distributions/random';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { replyToText } from '@torc/testkit/clients/reply-reader';
import { INSTALL_POSTGRES } from '../contenders/postgres.ts';
import type { SearchRun } from './search-run.ts';
import { createIndex, ftSearch, QUERY_SEED, timeSearches } from './searches.ts';
import { timeRespWrites } from './writes.ts';

const DIMENSIONS = 1536;
const NEIGHBOURS = 10;
const INDEX = `vectors PREFIX 1 vec: SCHEMA v VECTOR FLAT 6 TYPE FLOAT32 DIM ${DIMENSIONS} DISTANCE_METRIC COSINE`;
const NEAREST = ['vectors', `*=>[KNN ${NEIGHBOURS} @v $v]`, 'NOCONTENT', 'DIALECT', '2', 'PARAMS', '2', 'v'];

export async function measureVectors(run: SearchRun): Promise<void> {
  for (const count of run.options.vectors) await compareAmong(run, count);
}

function compareAmong(run: SearchRun, count: number): Promise<void> {
  const { memoryMiB, seconds } = run.options;
  // The first answer is computed here, and each later one must be repeated by the other server. Rounding may reorder
  // two close neighbours.
  const answers = [nearestKeys(vectorOf(seededRandom(QUERY_SEED)), count).toSorted()];
  const checkKeys = (keys: readonly string[], turn: number): void => {
    assert.equal(keys.length, NEIGHBOURS);
    assert.deepEqual(keys.toSorted(), (answers[turn] ??= keys.toSorted()));
  };
  return run.compare(`${count} vectors`, memoryMiB, {
    async torc(port, report) {
      using client = await RawRespClient.connect(port);
      await createIndex(client, INDEX);
      await timeRespWrites(port, count, (n) => ['HSET', `vec:${n}`, 'v', bytesOf(vectorOf(seededRandom(n)))]);
      await run.settle();
      const result = await timeSearches(seconds, {
        draw: (random) => bytesOf(vectorOf(random)),
        send: (vector) => ftSearch(client, ...NEAREST, vector),
        check: (keys, _, turn) => checkKeys(keys.map(replyToText), turn),
      });
      report('the ten nearest', result);
    },
    async postgres({ sql: pool }, report) {
      if ((await pool`select from pg_available_extensions where name = 'vector'`).length === 0) {
        console.log(`  postgres is skipped: pgvector is not installed: ${INSTALL_POSTGRES}`);
        return;
      }
      const sql = await pool.reserve();
      await sql`create extension vector`;
      // By default, vectors of this size are stored out of line, which makes a scan slower.
      await sql.unsafe(`create table vectors (key text, v vector(${DIMENSIONS}) storage plain)`);
      await pipeline(binaryCopyOf(count), await sql`copy vectors from stdin (format binary)`.writable());
      await sql`vacuum analyze vectors`;
      const result = await timeSearches(seconds, {
        draw: (random) => `[${vectorOf(random).join()}]`,
        send: (vector) => sql<{ key: string }[]>`select key from vectors order by v <=> ${vector} limit ${NEIGHBOURS}`,
        check: (rows, _, turn) =>
          checkKeys(
            rows.map(({ key }) => key),
            turn,
          ),
      });
      sql.release();
      report('the ten nearest', result);
    },
  });
}

function nearestKeys(query: Float32Array, count: number): string[] {
  const product = (a: Float32Array, b: Float32Array): number => a.reduce((sum, x, at) => sum + x * (b[at] ?? 0), 0);
  const similarities = Array.from({ length: count }, (_, n) => {
    const vector = vectorOf(seededRandom(n));
    return { key: `vec:${n}`, similarity: product(query, vector) / Math.sqrt(product(vector, vector)) };
  });
  similarities.sort((a, b) => b.similarity - a.similarity);
  return similarities.slice(0, NEIGHBOURS).map(({ key }) => key);
}

/** Yields the rows in the binary format of COPY, whose numbers are big-endian. */
function* binaryCopyOf(count: number): Generator<Buffer> {
  const int16 = (...values: number[]): Buffer => bytesOf(Int16Array.from(values)).swap16();
  const field = (bytes: Buffer): Buffer[] => [bytesOf(Int32Array.of(bytes.length)).swap32(), bytes];
  // The signature, no flags and no header extension.
  yield Buffer.concat([Buffer.from('PGCOPY\n\u00FF\r\n\0', 'latin1'), Buffer.alloc(8)]);
  for (let n = 0; n < count; n += 1) {
    const vector = Buffer.concat([int16(DIMENSIONS, 0), bytesOf(vectorOf(seededRandom(n))).swap32()]);
    yield Buffer.concat([int16(2), ...field(Buffer.from(`vec:${n}`)), ...field(vector)]);
  }
  yield int16(-1);
}

function vectorOf(random: () => number): Float32Array {
  return new Float32Array(DIMENSIONS).map(() => random() - 0.5);
}

function bytesOf(numbers: ArrayBufferView): Buffer {
  return Buffer.from(numbers.buffer);
}
