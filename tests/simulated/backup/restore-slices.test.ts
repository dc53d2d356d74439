/** Tests that RESTORE shares the node with other clients, even while its payload yields no elements. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ListpackWriter } from '@torc/rdb/encodings/listpack';
import { RDB_VALUE_TYPE } from '@torc/rdb/format';
import { appendDumpTrailer } from '@torc/rdb/payload';
import { RdbOutput } from '@torc/rdb/write/rdb-output';
import { encodeRespCommand } from '@torc/wire/resp/encode-command';
import { PlainClient } from '../../support/simulated-server/plain-client.ts';
import { RespWorld } from '../../support/simulated-server/resp-world.ts';

const PACKED_NODE = 2;

/** Returns the payload of a list with many empty nodes, and then one element. */
function sparseList(emptyNodeCount: number, trailingBytes = 0): Uint8Array {
  const [empty, last] = [new ListpackWriter().finish(), new ListpackWriter()];
  last.integer(7);
  const out = new RdbOutput();
  out.u8(RDB_VALUE_TYPE.listOfListpacks);
  out.length(emptyNodeCount + 1);
  for (let node = 0; node <= emptyNodeCount; node += 1) {
    out.length(PACKED_NODE);
    out.string(node < emptyNodeCount ? empty : last.finish());
  }
  out.raw(new Uint8Array(trailingBytes));
  return appendDumpTrailer(out);
}

async function restoreInto(world: RespWorld, payload: Uint8Array): Promise<readonly string[]> {
  const client = new PlainClient(world);
  client.socket.push(Buffer.from(encodeRespCommand(['RESTORE', 'list', '0', payload])));
  client.send('LINDEX list 0');
  assert.ok(await world.scheduler.runUntil(() => client.replies.length === 2, 10_000));
  return client.replies;
}

test('RESTORE of a list with many empty nodes counts them as work, so that it can yield', async (context) => {
  const world = await RespWorld.open({ hasLedger: false });
  const spend = context.mock.method(world.node.runTime, 'spend');
  assert.deepEqual(await restoreInto(world, sparseList(20_000)), ['OK', '7']);
  assert.ok(spend.mock.callCount() >= 10, `it was charged ${spend.mock.callCount()} times`);
});

test('RESTORE rejects a payload with 100 kB of trailing bytes after the value', async () => {
  const [reply] = await restoreInto(await RespWorld.open({ hasLedger: false }), sparseList(0, 100_000));
  assert.match(reply as string, /Bad data format/);
});
