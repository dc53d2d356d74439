/** A program that `pack.nightly.test.ts` compiles against the installed package, to check inference and wrong uses. */

/** The validators that the program imports, besides Zod, which the package itself needs. */
export const VALIDATORS: readonly string[] = ['valibot@1.6.0', 'arktype@3.0.11'];

/** The function `misuse` is only compiled. The rest also runs, and prints one line for each validator. */
export const TYPE_PROGRAM = `
import { type } from 'arktype';
import { InvalidValue, type JsonView, open, type ScoredMember, type Store, type Transaction } from 'torc';
import * as v from 'valibot';
import { z } from 'zod';

type Equal<A, B> = (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? true : false;
const expect = <Wanted,>() => <Found,>(_found: Found, ..._error: Equal<Wanted, Found> extends true ? [] : [never]) => {};

interface Account { balance: number }
const store = await open();
const views = [
  store.json('zod:', { schema: z.object({ balance: z.number() }) }),
  store.json('valibot:', { schema: v.object({ balance: v.number() }) }),
  store.json('arktype:', { schema: type({ balance: 'number' }) }),
] as const;
expect<{ balance: number } | undefined>()(await views[0].get('a'));
expect<{ balance: number } | undefined>()(await views[1].get('a'));
expect<{ balance: number } | undefined>()(await views[2].get('a'));
for (const view of views) {
  await view.put('a', { balance: 1 });
  await store.put(view.prefix + 'b', '{"balance":"1"}');
  const problem = await view.get('b').catch((error) => error instanceof InvalidValue && error.message.split(': ')[0]);
  console.log((await view.get('a'))?.balance, problem);
}
await store.close();

export async function misuse(store: Store, tx: Transaction, directory: string | undefined): Promise<void> {
  const accounts: JsonView<Account> = store.json<Account>('account:');
  expect<unknown>()(await store.json('any:').get('a'));
  expect<(Account | undefined)[]>()(await accounts.getMany(['a']));
  expect<Account>()(await accounts.update('a', (old) => ({ balance: (old?.balance ?? 0) + 1 })));
  expect<Account>()(await accounts.update('a', async (old = { balance: 0 }) => old));
  expect<Account | undefined>()(await accounts.update('a', (old) => old && { balance: 0 }));
  for await (const entry of accounts.entries()) expect<[string, Account]>()(entry);
  for await (const value of accounts.watch('a')) expect<Account | undefined>()(value);
  expect<number | undefined>()(await store.transaction(async (tx) => (await accounts.in(tx).get('a'))?.balance));
  expect<Record<string, Account>>()(await store.hash<Account>('h').getAll());
  expect<number>()(await store.hash<number>('h').in(tx).increment('f'));
  expect<string | undefined>()(await store.list('l', { schema: z.string() }).shift({ waitMs: 1 }));
  expect<('a' | 'b')[]>()(await store.set<'a' | 'b'>('s').getAll());
  expect<ScoredMember[]>()(await store.sortedSet('z').range({ reverse: true, limit: 10 }));

  const states = store.json<{ state: 'new' | 'done' }>('job:');
  await states.update('a', () => ({ state: 'done' }));
  await states.update('a', async () => ({ state: 'done' }));
  await states.update('a', (old) => old && { ...old, state: 'done' });
  const lengths = store.json('length:', { schema: z.string().transform((text) => text.length) });
  await lengths.put('a', 'text');
  expect<number>()(await lengths.update('a', (length = 0) => 'x'.repeat(length)));

  // @ts-expect-error a write takes the input of the schema, not its output
  await lengths.put('a', 4);
  // @ts-expect-error the value has the wrong type
  await accounts.put('a', { balance: '1' });
  // @ts-expect-error the key may not exist
  await accounts.update('a', (old) => ({ balance: old.balance }));
  // @ts-expect-error the function must return the new value
  await accounts.update('a', (old) => { console.log(old); });
  // @ts-expect-error the schema does not give this type
  store.json<Account>('account:', { schema: z.string() });
  // @ts-expect-error a function is not a schema
  store.json('account:', { schema: JSON.parse });
  // @ts-expect-error a transaction cannot iterate
  accounts.in(tx).entries();
  // @ts-expect-error a transaction cannot watch
  accounts.in(tx).watch('a');
  // @ts-expect-error only numbers can be incremented
  await store.hash<Account>('h').increment('f');
  // @ts-expect-error this is not a member of the set
  await store.set<'a' | 'b'>('s').add('c');
  // @ts-expect-error set returns a view, and writes no value
  store.set('k', 'v');
  // @ts-expect-error a missing directory must not select a store in memory
  await open(directory);
}
`;
