/**
 * Checks that an update keeps a hidden property with its own object, and gives it to no other. Each stored object has a
 * unique hidden `secret`. The visible fields have few values, so that different objects often look alike.
 */
import assert from 'node:assert/strict';
import { after, it } from 'node:test';
import { SimRandom } from '@torc/sim/random';
import { SEED } from '@torc/testkit/seed';
import { type JsonView, open } from 'torc';
import { z } from 'zod';

interface Item {
  id?: string | undefined;
  n: number;
  owner?: Item | undefined;
  items: Item[];
  secret?: number;
}

const store = await open({ timeoutMs: 60_000 });
after(() => store.close());

function schemaOf(n: z.ZodType<number, number>): z.ZodType<Item> {
  const item: z.ZodType = z.lazy(() =>
    z.object({ id: z.string().optional(), n, owner: item.optional(), items: z.array(item) }),
  );
  return item as z.ZodType<Item>;
}

const halve = ({ id, n, owner, items }: Item): Item => ({
  id,
  n: n / 2,
  owner: owner && halve(owner),
  items: items.map(halve),
});
const [plain, doubled] = [schemaOf(z.number()), schemaOf(z.number().transform((n) => n * 2))];
/** With a transformation, an edited element of an array without a unique field is not certain to keep its secret. */
const VIEWS = [
  { view: store.json('', { schema: plain }), mustKeep: true },
  { view: store.json('', { schema: doubled, encode: halve }), mustKeep: false },
] as { view: JsonView<Item>; mustKeep: boolean }[];

function objectsOf(item: Item): Item[] {
  return [item, ...(item.owner === undefined ? [] : objectsOf(item.owner)), ...item.items.flatMap(objectsOf)];
}

/** Makes random edits, and records the secret that each object may have. */
class Editor {
  /** `isCertain` says that the object must keep the secret. Otherwise it may, if it has the same id. */
  readonly owners = new Map<Item, { secret: number | undefined; id: string | undefined; isCertain: boolean }>();
  readonly #random: SimRandom;
  #count = 0;

  constructor(seed: number) {
    this.#random = new SimRandom(seed);
  }

  below(count: number): number {
    return Math.floor(this.#random.fraction() * count);
  }

  create(depth: number, hasSecret: boolean): Item {
    const children = Array.from({ length: depth === 0 ? 0 : this.below(4) }, () => this.create(depth - 1, hasSecret));
    const item: Item = { n: 2 * this.below(2), items: children.slice(1) };
    if (children[0] !== undefined) item.owner = children[0];
    if (this.below(2) === 0) item.id = this.#newId();
    return hasSecret ? { ...item, secret: (this.#count += 1) } : item;
  }

  /** Returns the item, a copy of it, or another one. `others` may be moved here. */
  edit(item: Item, others: readonly Item[]): Item {
    const kind = this.below(12);
    if (kind === 0) return this.create(1, false);
    if (kind === 1) return others[this.below(others.length)] ?? item;
    if (kind === 2) return this.#cloneOf(item);
    const result = kind < 8 ? this.#noteCopy(item, { ...item }, true) : item;
    if (kind === 3 || kind === 8) result.id = this.#newId();
    this.editFields(result, others);
    return result;
  }

  editFields(item: Item, others: readonly Item[]): void {
    if (this.below(3) === 0) item.n += 2;
    if (objectsOf(item).length === 1) return;
    if (item.owner !== undefined) item.owner = this.edit(item.owner, others);
    const items = item.items.map((one) => this.edit(one, others));
    const orders = [items, items.toReversed(), items.slice(1), [this.create(0, false), ...items]];
    const next = orders[this.below(orders.length)] ?? items;
    if (this.below(2) === 0) item.items = next;
    else item.items.splice(0, Infinity, ...next);
  }

  #cloneOf(item: Item): Item {
    const clone = structuredClone(item);
    const originals = objectsOf(item);
    for (const [at, one] of objectsOf(clone).entries()) this.#noteCopy(originals[at] as Item, one, false);
    return clone;
  }

  #noteCopy(original: Item, copy: Item, isCertain: boolean): Item {
    const owner = this.owners.get(original);
    if (owner !== undefined) this.owners.set(copy, { ...owner, isCertain: isCertain && owner.isCertain });
    return copy;
  }

  #newId(): string {
    return `id-${(this.#count += 1)}`;
  }
}

const storedItem = async (key: string): Promise<Item> => JSON.parse(String(await store.get(key))) as Item;
const withoutSecrets = (item: Item): Item => plain.parse(item);

it('after any update, no object has a hidden property of another object', async () => {
  let keptCount = 0;
  for (let round = 0; round < 150 * Number(process.env['TORC_ROUNDS'] ?? 1); round += 1) {
    const editor = new Editor(SEED * 1_000_000 + round);
    const { view, mustKeep } = VIEWS[round % VIEWS.length] as (typeof VIEWS)[number];
    const [before, foreign] = [editor.create(3, true), editor.create(1, true)];
    await store.putMany(Object.entries({ k: JSON.stringify(before), foreign: JSON.stringify(foreign) }));
    const fetched = (await view.get('foreign')) as Item;
    let received: Item | undefined;
    const change = (old: Item | undefined): Item => {
      const [stored, objects] = [objectsOf(before), objectsOf((received = old as Item))];
      for (const [at, one] of objects.entries())
        editor.owners.set(one, { secret: stored[at]?.secret, id: one.id, isCertain: true });
      // Only leaves are moved, so that no cycle arises.
      editor.editFields(received, [fetched, ...objects.slice(1).filter((one) => objectsOf(one).length === 1)]);
      return received;
    };
    const result = await (round % 4 < 2
      ? view.update('k', change)
      : store.transaction((tx) => view.in(tx).update('k', change)));

    const context = `TORC_SEED=${SEED}, round ${round}`;
    const written = objectsOf(await storedItem('k'));
    assert.equal(JSON.stringify(result), JSON.stringify(withoutSecrets(received as Item)), context);
    for (const [at, one] of objectsOf(received as Item).entries()) {
      const [owner, secret] = [editor.owners.get(one), written[at]?.secret];
      const isSame = owner !== undefined && owner.id === one.id;
      const own = isSame && (owner.isCertain || one.id !== undefined) ? owner.secret : undefined;
      if (secret !== undefined || (mustKeep && isSame && owner.isCertain)) assert.equal(secret, own, context);
      if (secret !== undefined) keptCount += 1;
    }
    for (const one of [result, received, fetched].flatMap((item) => objectsOf(item as Item)))
      assert.deepEqual(Object.getOwnPropertySymbols(one), [], context);
  }
  assert.ok(keptCount > 300, `only ${keptCount} properties were kept`);
});

it("an object that passes through another key's update or through put leaves its hidden properties behind", async () => {
  const view = store.json('', { schema: plain });
  const leaf = { n: 0, items: [] };
  const withOwner = (secret: number): string => JSON.stringify({ ...leaf, owner: { ...leaf, secret } });
  await store.putMany(Object.entries({ a: withOwner(1), b: withOwner(2) }));
  const results: unknown[] = [];
  await view.update('a', async (a) => {
    const copy = (): Item => ({ ...leaf, owner: { ...(a?.owner as Item) } });
    results.push(await view.update('b', copy), await store.json().update('c', copy));
    await view.put('d', copy());
    await store.hash('h', { schema: plain }).put('f', copy());
    await store.list('l', { schema: plain }).push(copy());
    return a;
  });
  results.push(await storedItem('b'), await storedItem('c'), await storedItem('d'));
  results.push(await store.hash('h').get('f'), await store.list('l').pop(), await view.get('a'));
  for (const result of results) assert.deepEqual(result, { ...leaf, owner: leaf });
  assert.equal(String(await store.get('a')), withOwner(1));
});
