/** Clients that read large replies slowly stay connected, although the kernel hides their progress for seconds. */
import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { fetchInfoFields } from '@torc/testkit/clients/info';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { TorcProcess } from '@torc/testkit/processes/torc-process';

const BYTES_PER_MS = 400;

test('twelve clients that read 10 MB at 400 kB/s are not disconnected, and their memory is bounded', {
  skip: skipUnlessTorc,
}, async (t) => {
  await using torc = await TorcProcess.start();
  using other = await RawRespClient.connect(torc.port);
  assert.equal(await other.command('SET', 'large', Buffer.alloc(10_000_000, 'v')), 'OK');
  for (let n = 0; n < 12; n += 1) {
    const socket = connect(torc.port, '127.0.0.1').on('error', () => {});
    t.after(() => socket.destroy());
    socket.on('data', ({ length }) => {
      socket.pause();
      setTimeout(() => socket.resume(), length / BYTES_PER_MS);
    });
    socket.write('GET large\r\n');
  }
  await sleep(5000);
  const info = await fetchInfoFields(other);
  assert.equal(info.get('evicted_clients'), '0');
  const unsentMb = Number(info.get('torc_unsent_reply_bytes')) / 1e6;
  assert.ok(unsentMb > 20 && unsentMb < 70, `${unsentMb} MB are unsent`);
});
