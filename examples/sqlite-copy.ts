/**
 * Keeps an SQLite table in step with the keys `product:*`. Each page is stored in one transaction with its cursor, so
 * the program may be killed at any time.
 *
 * Run it: npm run example sqlite-copy. To follow a server instead, add its URL and a file: `redis://localhost:7379
 * copy.db`. Its database needs a feed, from `torc db feed 0`.
 */
import process from 'node:process';
import { DatabaseSync } from 'node:sqlite';
import { open, type Store } from 'torc';
import { connect } from 'torc/client';
import { z } from 'zod';

const Product = z.object({ name: z.string(), price: z.number() });

const [url, file = ':memory:'] = process.argv.slice(2);
const sql = new DatabaseSync(file, { timeout: 5000 });
sql.exec(`
  PRAGMA journal_mode = WAL;
  CREATE TABLE IF NOT EXISTS products (id TEXT PRIMARY KEY, name TEXT, price REAL, is_stale INTEGER);
  CREATE TABLE IF NOT EXISTS progress (id INTEGER PRIMARY KEY, cursor TEXT);
`);
const put = sql.prepare('INSERT OR REPLACE INTO products VALUES (?, ?, ?, 0)');
const remove = sql.prepare('DELETE FROM products WHERE id = ?');
const saveCursor = sql.prepare('INSERT OR REPLACE INTO progress VALUES (1, ?)');

async function copy(store: Store, until: 'current' | 'forever'): Promise<void> {
  const saved = sql.prepare('SELECT cursor FROM progress').get()?.['cursor'];
  const cursor = typeof saved === 'string' ? saved : undefined;
  const onInvalid = (error: Error): void => console.error(error.message);
  for await (const page of store.json('product:', { schema: Product }).changes({ cursor, onInvalid })) {
    sql.exec('BEGIN');
    // The table stays usable during a listing. Afterwards, the rows that it has not named are deleted.
    if (page.beginsListing) sql.exec('UPDATE products SET is_stale = 1');
    for (const [id, product] of page.changes) {
      if (product === undefined) remove.run(id);
      else put.run(id, product.name, product.price);
    }
    if (page.endsListing) sql.exec('DELETE FROM products WHERE is_stale');
    saveCursor.run(page.cursor ?? null);
    sql.exec('COMMIT');
    if (page.isCurrent && until === 'current') return;
  }
}

function show(when: string): void {
  const rows = sql.prepare('SELECT name, price FROM products ORDER BY price').all();
  console.log(`${when}: ${rows.map((row) => Object.values(row).join(' ')).join(', ')}`);
}

if (url === undefined) {
  await using store = await open();
  const products = store.json('product:', { schema: Product });
  await products.put('1', { name: 'lamp', price: 30 });
  await products.put('2', { name: 'pen', price: 2 });
  await store.startFeed();
  await copy(store, 'current');
  show('after the listing');

  await products.delete('1');
  await products.put('3', { name: 'tea', price: 5 });
  await copy(store, 'current');
  show('after resuming');
} else {
  await using store = await connect(url);
  await copy(store, 'forever');
}
