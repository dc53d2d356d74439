/** A shop on a sharded ring deletes its orders by mistake, and undoes that while an ordinary client keeps selling. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { timeText } from '@torc/cli/backup/times';
import type { UndoReport } from '@torc/cli/backup/undo/undo-text';
import { arrayOf } from '@torc/testkit/clients/store-contents';
import { FEW_PARTITIONS, TorcRing } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';

const ORDERS = 544;
const STOCK = 1_000_000;

class Shop {
  /** The acknowledged orders. */
  readonly orders = new Map<string, Record<string, string>>();
  isOpen = true;
  readonly #redis: Redis;

  constructor(redis: Redis) {
    this.#redis = redis;
  }

  async sell(): Promise<void> {
    const number = this.orders.size;
    const [key, order] = [`order:${number}`, { product: `stock:${number % 23}`, status: 'paid' }];
    const replies = await this.#redis.multi().hset(key, order).decr(order.product).exec();
    assert.ok(replies?.every(([error]) => error === null));
    this.orders.set(key, order);
  }

  async keepSelling(): Promise<void> {
    for (; this.isOpen; await sleep(10)) await this.sell();
  }
}

test('after an undo the orders are back, later writes are kept, and no revoked session returns', {
  timeout: 600_000,
}, async () => {
  await using ring = await TorcRing.start({ layout: 'sharded', flags: FEW_PARTITIONS });
  await ring.waitUntilBalanced();
  const redis = new Redis(ring.node(2).port, '127.0.0.1');
  using _ = { [Symbol.dispose]: () => redis.disconnect() };
  const shop = new Shop(redis);
  const stocks = arrayOf(23, (index) => `stock:${index}`);
  for (const key of [...stocks, 'session:early', 'session:late', 'session:kept', 'customer:erased'])
    await redis.set(key, STOCK);
  await redis.acl('SETUSER', 'former', 'on');
  const follow = ['backup', 'follow', 'backups', '--every', '2s', '--port', String(ring.node(1).port)];
  await ring.place.start(/created the backup/, ...follow);
  while (shop.orders.size < ORDERS) await shop.sell();
  const [victims, soldMs] = [[...shop.orders.keys()], Date.now()];
  const selling = shop.keepSelling();
  await until('a point has the orders', 60_000, async () => {
    const { covered } = JSON.parse((await ring.run('torc backup list backups --json')).text) as {
      covered: { toMs: number }[];
    };
    return (covered.at(-1)?.toMs ?? 0) > soldMs;
  });

  // The revocations lie so close to the window that the same two points usually enclose them.
  await redis.del('session:early');
  await sleep(50);
  const fromMs = Date.now();
  assert.equal(await redis.del(...victims), ORDERS);
  assert.equal(await redis.del('order:3'), 0);
  const toMs = Date.now();
  await sleep(50);
  await redis.del('session:late', 'customer:erased');
  await redis.acl('DELUSER', 'former');
  await redis.hset('order:7', { status: 'typed in again' });
  shop.orders.set('order:7', { status: 'typed in again' });

  const undo = `torc backup undo backups --from ${timeText(fromMs)} --to ${timeText(toMs)}`;
  const { text } = await ring.run(`${undo} --dry-run`);
  assert.match(text, /recreate 543 keys deleted in the window:\n +db 0 {2}order:\d+$/m);
  assert.match((await ring.run(undo, 1)).err, /add --yes/);
  assert.equal(await redis.exists('order:0'), 0);
  const report = JSON.parse((await ring.run(`${undo} --yes --json`)).text) as UndoReport;
  assert.equal(report.recreate.count, ORDERS - 1);
  assert.ok(report.since.keys.some(({ key }) => key === 'order:7'));
  assert.match((await ring.run(`${undo} --yes`)).text, /There is nothing to undo/);
  shop.isOpen = false;
  await selling;

  // The few sales in the window itself are changes of the window, like the mistake.
  for (const { key } of report.delete.keys) {
    assert.ok(!victims.includes(key as string) && report.delete.count < 20);
    shop.orders.delete(key as string);
  }
  assert.ok(shop.orders.size > ORDERS + 20);
  for (const [key, order] of shop.orders) assert.deepEqual(await redis.hgetall(key), order, key);
  const sold = (await redis.mget(stocks)).reduce((sum, left) => sum + STOCK - Number(left), 0);
  assert.equal(sold, shop.orders.size + report.delete.count);
  assert.deepEqual(await redis.keys('session:*'), ['session:kept']);
  assert.equal(await redis.exists('customer:erased'), 0);
  assert.deepEqual(await redis.acl('USERS'), ['default']);
});
