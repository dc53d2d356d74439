/** Tests that a connection keeps the large reply buffer of a backup only while its snapshot is open. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { BACKUP_IDLE_TIMEOUT_MS } from '@torc/ring/backup/held-snapshots';
import { ReplyBuffer } from '@torc/wire/resp/reply-buffer';
import { PlainClient } from '../../support/simulated-server/plain-client.ts';
import { RespWorld } from '../../support/simulated-server/resp-world.ts';

const VALUE_BYTES = 300_000;

for (const ending of ['is closed', 'expires'] as const) {
  test(`a backup's connection releases its large reply buffer when the snapshot ${ending}`, async (context) => {
    const discard = context.mock.method(ReplyBuffer.prototype, 'discard');
    const world = await RespWorld.open({ hasLedger: false });
    const client = new PlainClient(world);
    const ask = async (command: string): Promise<string> => {
      const count = client.replies.length;
      client.send(command);
      assert.ok(await world.scheduler.runUntil(() => client.replies.length > count, 10_000));
      return client.replies[count] as string;
    };
    await ask(`SET key ${randomBytes(VALUE_BYTES).toString('base64').slice(0, VALUE_BYTES)}`);
    const [snapshot] = /[\da-f-]{36}/.exec(await ask('TORC.BACKUP OPEN 0 0')) ?? [];
    await ask(`TORC.BACKUP ENTRIES 0 0 ${snapshot} 0`);
    const reply = discard.mock.calls.at(-1)?.this as ReplyBuffer;
    const isReleased = (): boolean => reply.bytes.length < VALUE_BYTES;
    assert.ok(!isReleased(), 'the buffer is kept for the next batch');

    if (ending === 'is closed') await ask(`TORC.BACKUP CLOSE 0 0 ${snapshot}`);
    else await world.scheduler.runUntil(isReleased, 2 * BACKUP_IDLE_TIMEOUT_MS);
    assert.ok(isReleased());
    await ask('GET key');
    assert.ok(isReleased(), 'the buffer of a later large reply is not kept');
  });
}
