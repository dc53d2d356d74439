/** Concurrent transactions of one store on one busy key: each buyer checks the stock, lowers it and writes an order. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { connect, type Store } from 'torc/client';
import { startRing } from '../contenders/torc.ts';
import { mainFileOf, ringNodeCommands, ringText } from '../ring.ts';
import { minMedianMaxOf } from '../statistics.ts';
import { minMedianMaxText } from '../text.ts';
import type { LibraryBenchOptions } from './options.ts';

/** Prints a line for each layout, and returns the rows of the result file. */
export async function benchBuyers(dataRoot: string, { buyers, rounds }: LibraryBenchOptions): Promise<object[]> {
  const rows: object[] = [];
  for (const sharded of [false, true]) {
    const folder = join(dataRoot, sharded ? 'sharded' : 'default');
    const ring = await startRing(await ringNodeCommands(folder, mainFileOf(), { sharded }));
    const store = await connect({ nodes: ring.ports.map((port) => `127.0.0.1:${port}`) });
    const timesMs: number[] = [];
    for (let round = 0; round < rounds; round += 1) timesMs.push(await sellOut(store, `p${round}`, buyers));
    await store.close();
    await Promise.all(ring.servers.map((server) => server.stop()));
    const times = minMedianMaxText(minMedianMaxOf(timesMs), (ms) => ms.toFixed(0));
    console.log(`${buyers} buyers of one product on ${ringText({ sharded })}, in ms: ${times}`);
    rows.push({ operation: 'buy', buyers, sharded, timesMs });
  }
  return rows;
}

async function sellOut(store: Store, product: string, buyers: number): Promise<number> {
  const [stock, orders] = [store.json<number>('stock:'), store.json('order:')];
  await stock.put(product, buyers);
  const buy = (buyer: number): Promise<void> =>
    store.transaction(async (tx) => {
      const left = (await stock.in(tx).get(product)) ?? 0;
      if (left < 1) throw new Error('sold out');
      await stock.in(tx).put(product, left - 1);
      await orders.in(tx).put(`${product}:${buyer}`, { product, buyer });
    });
  const beganMs = performance.now();
  await Promise.all(Array.from({ length: buyers }, (_, buyer) => buy(buyer)));
  const elapsedMs = performance.now() - beganMs;
  assert.equal(await stock.get(product), 0);
  return elapsedMs;
}
