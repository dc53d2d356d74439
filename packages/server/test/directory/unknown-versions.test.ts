/** Tests that state files from a later release are rejected for their version, and not reported as damaged. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { asciiBytes, writeU32 } from '@torc/base/bytes';
import { crc32c } from '@torc/base/crc32c';
import { replaceSmallFile, withChecksum } from '@torc/node/documents/small-file';
import { encodeNodeBootList } from '@torc/ring/membership/boot-list';
import { SimClock } from '@torc/sim/clock';
import { SimDisk } from '@torc/sim/disk/disk';
import { SimRandom } from '@torc/sim/random';
import { Scheduler } from '@torc/sim/scheduler';
import { damagedStateFiles } from '../../src/directory/state-files.ts';

function laterStarts(): Uint8Array {
  const bytes = encodeNodeBootList({ wasAccepted: true, starts: [] });
  bytes[7] = 7;
  writeU32(bytes, bytes.length - 4, crc32c(bytes, 0, bytes.length - 4));
  return bytes;
}

async function problemWith(name: string, bytes: Uint8Array): Promise<string> {
  const scheduler = new Scheduler();
  const disk = new SimDisk({ clock: new SimClock(scheduler), random: new SimRandom(1) });
  await scheduler.settle(replaceSmallFile(disk, name, bytes));
  return damagedStateFiles(disk).find(({ file }) => file.path === name)?.damage.message ?? '';
}

for (const [name, bytes] of [
  ['identity', asciiBytes(withChecksum('torc identity 7\nanything else\n'))],
  ['cluster/members', asciiBytes(withChecksum('torc members 7\nanything else\n'))],
  ...['users', 'functions', 'uses', 'eviction', 'levels', 'indexes'].map(
    (kind) => [kind, asciiBytes(withChecksum(`torc ${kind} 7\nanything else\n`))] as const,
  ),
  ['cluster/starts', laterStarts()],
] as const) {
  test(`${name} in a newer format is reported as unsupported, or as damaged if its checksum is wrong`, async () => {
    assert.match(await problemWith(name, bytes), /has format version 7, which this release cannot read/);
    assert.match(await problemWith(name, bytes.with(bytes.length - 2, (bytes.at(-2) ?? 0) ^ 1)), /is damaged/);
  });
}
