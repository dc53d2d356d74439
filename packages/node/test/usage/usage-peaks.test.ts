import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ByteRange } from '@torc/base/byte-range';
import { asciiBytes, latin1Text } from '@torc/base/bytes';
import type { Clock } from '@torc/base/ports/clock';
import type { Disk } from '@torc/base/ports/disk';
import { DEFAULT_BUCKETS } from '../../src/bucket.ts';
import { keyIdOf } from '../../src/usage/busiest-key.ts';
import { MultiSlotUsageRecord } from '../../src/usage/multi-slot-usage-record.ts';
import { DAY_MS, PEAK_DAYS } from '../../src/usage/usage-document.ts';
import { MAX_PEAKS } from '../../src/usage/usage-peaks.ts';

const USE = { command: 'MULTI', prefixHash: 0, keyPrefixes: () => [], example: () => 'MULTI' };
const TOO_MANY = MAX_PEAKS.perMinute + 1;

/** A record in memory, whose time the test sets. */
function open() {
  const time = { day: 20_000.5 };
  const clock = { wallMs: () => time.day * DAY_MS, setTimer: () => ({ cancel() {} }) } as unknown as Clock;
  const record = new MultiSlotUsageRecord({ clock } as { clock: Clock; disk: Disk }, DEFAULT_BUCKETS);
  const write = (count: number, keyOf: (n: number) => string = () => 'queue:a'): Promise<void> => {
    for (let n = 0; n < count; n += 1) {
      const key = ByteRange.of(asciiBytes(keyOf(n)));
      record.note(0, 'slower', USE);
      record.noteKey(0, key, keyIdOf(key), record.sampleWeight(0));
    }
    return record.save();
  };
  return { time, record, write };
}

test('a busy key is found among a hundred times as many writes of other keys', async () => {
  const { record, write } = open();
  await write(100 * TOO_MANY, (n) => (n % 100 === 0 ? 'queue:a' : `session:${n}`));
  assert.deepEqual(record.of(0).slower?.busiestKey, { perMinute: TOO_MANY, prefix: 'queue:*' });
});

test('after the maximum is exceeded, sampling still estimates the rate of the busiest key', async () => {
  const { record, write } = open();
  await write(10 * TOO_MANY);
  assert.ok(Math.abs((record.of(0).slower?.busiestKey?.perMinute ?? 0) - 10 * TOO_MANY) < 50);
});

for (const version of [2, 3]) {
  test(`peaks of version ${version} age out although lower ones follow, and the record stays bounded`, async () => {
    const { time, record, write } = open();
    if (version === 3) {
      record.noteSize(0, MAX_PEAKS.keys + 1, 0);
      await write(TOO_MANY);
    } else {
      const entry = { db: 0, atMs: time.day * DAY_MS, example: '' };
      await record.document.add([
        { ...entry, kind: 'slower' },
        { ...entry, kind: 'most-uses', atMs: 1, figures: [TOO_MANY] },
        { ...entry, kind: 'most-keys', atMs: 1, figures: [MAX_PEAKS.keys + 1] },
        { ...entry, kind: 'last-minute', figures: [entry.atMs / 60_000, 0] },
      ]);
    }
    assert.ok(latin1Text(record.document.bytes).startsWith(`torc uses ${version}\n`));
    for (let age = 1; age < 3 * PEAK_DAYS; age += 1) {
      time.day += 1;
      await write(2);
      assert.ok(record.needsSizes(0));
      assert.deepEqual(record.of(0).slower?.exceeded, age <= PEAK_DAYS ? ['perMinute', 'keys'] : []);
    }
    assert.equal(record.of(0).slower?.busiestKey?.perMinute, 2);
    assert.equal(record.document.value.filter(({ kind }) => kind === 'day-locks').length, 1 + PEAK_DAYS);
  });
}
