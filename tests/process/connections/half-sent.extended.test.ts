/**
 * Tests clients that send part of a large command and then stall. Their total memory is bounded, and other clients can
 * still write large values. A stalled client that is disconnected gets an error with the reason.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { infoNumber } from '@torc/testkit/clients/info';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { ErrorReply, type Reply } from '@torc/testkit/clients/reply-reader';
import { ResidentMemoryMeter } from '@torc/testkit/processes/resident-memory-meter';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { until } from '@torc/testkit/until';

const MIB = 1024 * 1024;
const SILENT = 30;
/**
 * The 256 MiB limit on all incomplete commands (`docs/reference/limits.md`), plus 128 MiB for buffers that are being
 * copied or were just released.
 */
const MAX_GROWN_BYTES = (256 + 128) * MIB;

test('clients that stall in the middle of large commands do not block writes by others', {
  skip: skipUnlessTorc,
}, async () => {
  await using torc = await TorcProcess.start();
  using other = await RawRespClient.connect(torc.port);
  const resident = new ResidentMemoryMeter(torc.pid);
  const told: Reply[] = [];
  const half = Buffer.concat([
    Buffer.from('*3\r\n$3\r\nSET\r\n$4\r\nhalf\r\n$17000000\r\n'),
    Buffer.alloc(16 * MIB, 'h'),
  ]);
  const silent: RawRespClient[] = [];
  for (let n = 0; n < SILENT; n += 1) {
    const client = await RawRespClient.connect(torc.port);
    silent.push(client);
    // The command is incomplete, so the only possible reply is an error.
    client.request(half, (reply) => {
      if (!(reply instanceof Error)) told.push(reply);
    });
    const value = Buffer.alloc(MIB, `${n} `);
    assert.equal(await other.command('SET', 'whole', value), 'OK');
    assert.deepEqual(await other.command('GET', 'whole'), value);
  }
  await until('all have sent what they will', 60_000, () =>
    silent.every(({ socket }) => socket.destroyed || socket.writableLength === 0),
  );
  const cut = await infoNumber(other, 'torc_unfinished_input_cut');
  assert.ok(cut > 0 && cut < SILENT, `${cut} were cut`);
  await until('they are told', 60_000, () => told.length >= cut);
  for (const reply of told) {
    assert.ok(reply instanceof ErrorReply);
    assert.match(reply.message, /^ERR other connections needed the memory of this unfinished command/);
  }
  const grown = Math.round(resident.peakGrownBytes / MIB);
  assert.ok(resident.peakGrownBytes <= MAX_GROWN_BYTES, `resident memory grew by ${grown} MiB`);
  assert.equal(await other.command('EXISTS', 'half'), 0);
  for (const { socket } of silent) socket.destroy();
});
