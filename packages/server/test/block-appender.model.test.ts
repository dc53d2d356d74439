/**
 * Tests whole-block appends on a real disk, mixed with other changes to the file, against a byte array as the model.
 */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { NO_OP_PROBE } from '@torc/base/ports/probe';
import { SimRandom } from '@torc/sim/random';
import { FILE_HEADER_BYTES } from '@torc/storage/commit-log/frame';
import { LogFile } from '@torc/storage/commit-log/log-file';
import * as fc from 'fast-check';
import { FsDisk } from '../src/ports/disk-fs.ts';

const BLOCK_BYTES = 4096;

const step = fc.record({
  kind: fc.constantFrom('direct', 'direct', 'cached', 'plain', 'truncate'),
  /**
   * The offset from the end of the previous step. It can be negative, as the log overwrites its end markers and zero
   * padding.
   */
  shift: fc.constantFrom(0, 0, -32, -5000, -2_000_000, 100),
  length: fc.oneof(fc.integer({ min: 1, max: 9000 }), fc.constantFrom(1, 32, BLOCK_BYTES, BLOCK_BYTES, 1_100_000)),
});

test('an append changes no earlier byte, and pads the rest of its block with zeros', async (t) => {
  const root = mkdtempSync(join(tmpdir(), 'torc-append-'));
  const disk = new FsDisk(root);
  t.after(() => rmSync(root, { recursive: true }));
  const property = fc.property(fc.array(step, { minLength: 8, maxLength: 16 }), (steps) => {
    const file = disk.create('log.tmp');
    disk.rename('log.tmp', 'log');
    let model = Buffer.alloc(0);
    for (const { kind, shift, length } of steps) {
      const position = Math.max(0, model.length + shift);
      if (kind === 'truncate' || kind === 'plain' || shift < -32) file.truncate(position);
      const bytes = randomBytes(kind === 'truncate' ? 0 : Math.max(length, shift === -32 ? 32 : 1));
      const mode = kind === 'direct' || kind === 'cached' ? kind : undefined;
      for (let at = 0; at < bytes.length;) at += file.writeNow(bytes, at, bytes.length - at, position + at, mode);
      model = Buffer.concat([Buffer.concat([model], position), bytes]);
    }
    file.close();
    const found = readFileSync(join(root, 'log'));
    assert.ok(found.length >= model.length && found.length < model.length + BLOCK_BYTES);
    assert.ok(found.equals(Buffer.concat([model], found.length)));
  });
  await fc.assert(property, { numRuns: 40 });
});

test('a direct append preserves bytes that a buffered write put into the same block', (t) => {
  const root = mkdtempSync(join(tmpdir(), 'torc-append-'));
  t.after(() => rmSync(root, { recursive: true }));
  const file = new FsDisk(root).create('log');
  file.writeNow(Buffer.from('aaaa'), 0, 4, 0, 'direct');
  file.writeNow(Buffer.from('b'), 0, 1, 1);
  file.writeNow(Buffer.from('c'), 0, 1, 3, 'direct');
  file.close();
  assert.equal(readFileSync(join(root, 'log'), 'latin1').slice(0, 5), 'abac\0');
});

test('a log frame that is written in parts arrives whole, although its header is written last', (t) => {
  const root = mkdtempSync(join(tmpdir(), 'torc-append-'));
  t.after(() => rmSync(root, { recursive: true }));
  const ports = { disk: new FsDisk(root), random: new SimRandom(1), probe: NO_OP_PROBE };
  const file = LogFile.create(ports, 'log', { kind: 'log', number: 1, previousBytes: 0, firstBatch: 1 });
  file.publish();
  const frames = (['direct', 'cached', 'direct'] as const).map((mode) => {
    const frame = randomBytes(30_000);
    const chunksOf = (bytes: Uint8Array) => [0, 1, 2].map((n) => bytes.subarray(n * 11_111, (n + 1) * 11_111));
    const unsealed = chunksOf(Uint8Array.from(frame));
    for (let part = 0; part < 3; part += 1) file.writeFramePart(unsealed, 7000);
    file.finishFrame(chunksOf(frame), mode);
    return frame;
  });
  file.close();
  assert.ok(readFileSync(join(root, 'log')).subarray(FILE_HEADER_BYTES, file.endBytes).equals(Buffer.concat(frames)));
});
