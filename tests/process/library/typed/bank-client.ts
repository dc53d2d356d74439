/**
 * A client process of `bank.ts`. It makes updates and transfers in databases 0 and 1, and prints the outcome of each.
 * It ends when its input has ended and enough of both have succeeded. Arguments: its name, that number, and the nodes.
 */
import process from 'node:process';
import { connect, type Store, TorcError } from 'torc/client';
import { ACCOUNTS, HISTORIES, type Report, type Transfer } from './bank-data.ts';

const CONCURRENT_LOOPS = 2;

const [name = '', wanted = '', ...nodes] = process.argv.slice(2);
const stores = await Promise.all([0, 1].map((bucket) => connect({ nodes, bucket })));
let mayEnd = false;
let sequence = 0;
process.stdin.on('end', () => (mayEnd = true)).resume();

const pick = (names: readonly string[]): string => names[Math.floor(Math.random() * names.length)] as string;

function update(store: Store, id: string): Promise<unknown> {
  return store.json<string[]>('history:').update(pick(HISTORIES), (ids = []) => [...ids, id]);
}

function transfer(store: Store, id: string): Promise<unknown> {
  const planned: Transfer = { id, from: pick(ACCOUNTS), to: pick(ACCOUNTS), amount: 1 + (sequence % 9) };
  return store.transaction(async (tx) => {
    const balances = store.json<number>('balance:').in(tx);
    await balances.update(planned.from, (balance = 0) => balance - planned.amount);
    await balances.update(planned.to, (balance = 0) => balance + planned.amount);
    await store.list<Transfer>(`ledger:${name}`).in(tx).push(planned);
  });
}

async function repeat(operation: typeof update): Promise<void> {
  let succeeded = 0;
  const loop = async (db: number): Promise<void> => {
    while (!mayEnd || succeeded < Number(wanted)) {
      const id = `${name}${sequence++}`;
      const outcome = await operation(stores[db] as Store, id).then(() => 'ok' as const, codeOf);
      if (outcome === 'ok') succeeded += 1;
      console.log(JSON.stringify({ id, outcome } satisfies Report));
      await new Promise((resolve) => setTimeout(resolve, outcome === 'ok' && succeeded < Number(wanted) ? 0 : 100));
    }
  };
  await Promise.all(Array.from({ length: CONCURRENT_LOOPS }, (_, at) => loop(at % stores.length)));
}

function codeOf(error: unknown): Report['outcome'] {
  if (error instanceof TorcError) return error.code;
  throw error;
}

await Promise.all([repeat(update), repeat(transfer)]);
await Promise.all(stores.map((store) => store.close()));
