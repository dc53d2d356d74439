/**
 * Collections that are much larger than the node's memory. `TORC_TREE_ELEMENTS=10000000` gives a sorted set of ten
 * million members and a list of 5 GB.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { sendCommandLine } from '@torc/testkit/clients/acl-client';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { assertPeakMemoryBelow, exerciseLargeList, skip, write } from './large-collections.ts';

const MEMBERS = Number(process.env['TORC_TREE_ELEMENTS'] ?? 500_000);

/** `--memory`, plus the overhead that `docs/operating/install.md` states. */
const MAX_RESIDENT_MIB = 256 + 150;

const options = { skip, timeout: 7_200_000 };

test('a sorted set is ranked, changed and deleted within the memory limit', options, async (context) => {
  await using torc = await TorcProcess.start('--memory', '256mb');
  using client = await RawRespClient.connect(torc.port);
  for (let first = 0; first < MEMBERS; first += 1000) {
    const pairs = Array.from({ length: 1000 }, (_, n) => [`${first + n}`, `member:${first + n}`]).flat();
    assert.equal(await write(client, ['ZADD', 'ranking', ...pairs]), 1000);
  }
  for (const rank of [0, MEMBERS / 4, MEMBERS / 2, MEMBERS - 1]) {
    assert.equal(await sendCommandLine(client, `ZRANK ranking member:${rank}`), `${rank}`);
    assert.equal(await sendCommandLine(client, `ZRANGE ranking ${rank} ${rank}`), `member:${rank}`);
  }
  assert.equal(await sendCommandLine(client, `ZADD ranking -1 member:${MEMBERS / 2}`), '0');
  assert.equal(await sendCommandLine(client, 'ZPOPMIN ranking'), `member:${MEMBERS / 2} -1`);
  assert.equal(await sendCommandLine(client, 'DEL ranking'), '1');
  assertPeakMemoryBelow(context, torc, MAX_RESIDENT_MIB);
});

test('a list is indexed, popped and trimmed within the memory limit', options, async (context) => {
  await using torc = await TorcProcess.start('--memory', '256mb');
  await exerciseLargeList(torc, MEMBERS / 20);
  assertPeakMemoryBelow(context, torc, MAX_RESIDENT_MIB);
});
