/** Compares `find` and `count` with a plain filter and sort, on values that a query language could misread. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { SimRandom } from '@torc/sim/random';
import { SEED } from '@torc/testkit/seed';
import { type Listing, open } from 'torc';

type Scalar = string | number | boolean;
type Document = Record<string, Scalar | string[] | null>;

const SYNTAX = ['', ' ', ',', '|', '*', '"', "'", '\\', '{', '}', '$p0', '@f0', '-', '\0', '\n', ') | (', 'the'];
const ALIKE = ['a', 'A', 'ab', 'é', 'e\u0301', 'É', 'ß', '\uffff', '😀', '1', '1.0', '01', 'true', 'null'];
const PIECES = [...SYNTAX, ...ALIKE, 'x'.repeat(200)];
const NUMBERS = [0, 1, 0.1, 0.1 + 0.2, 0.3, 1 / 3, 5e-324, 1e-7, 2 ** 53, 2 ** 53 + 2, 2 ** 63, 2 ** 64, 1e21, 1e308];
const [TEXT, NUMBER, FLAG, TAGS] = ['te"xt\\ é', "n']", '$flag', '*'] as const;
const INDEXES = { [TEXT]: 'string', [NUMBER]: 'number', [FLAG]: 'boolean', [TAGS]: 'string[]' } as const;

function compare(a: Scalar, b: Scalar): number {
  if (typeof a === 'string') return Buffer.compare(Buffer.from(a), Buffer.from(b as string));
  return a < b ? -1 : Number(a > b);
}

function holds(value: Document[string], condition: unknown): boolean {
  if (typeof condition !== 'object' || condition === null) return value === condition;
  return Object.entries(condition).every(([operator, operand]: [string, Scalar]) => {
    if (operator === 'not') return value !== operand;
    if (operator === 'in') return (operand as unknown as unknown[]).includes(value);
    if (value === null) return false;
    if (operator === 'has') return (value as string[]).includes(operand as string);
    if (operator === 'startsWith') return (value as string).startsWith(operand as string);
    const order = compare(value as Scalar, operand);
    return { gt: order > 0, gte: order >= 0, lt: order < 0, lte: order <= 0 }[operator];
  });
}

class Generator {
  readonly #random = new SimRandom(`queries ${SEED}`);

  below(count: number): number {
    return this.#random.uint32() % count;
  }

  pick<T>(items: readonly T[]): T {
    return this.#random.pick(items);
  }

  some<T>(most: number, make: () => T): T[] {
    return Array.from({ length: this.below(most + 1) }, make);
  }

  scalar(field: string): Scalar {
    if (field === FLAG) return this.pick([true, false]);
    if (field === NUMBER) return this.pick(NUMBERS) * this.pick([1, -1]) + 0;
    return this.pick(PIECES) + this.pick(['', '', this.pick(PIECES)]);
  }

  document(): Document {
    const present = Object.keys(INDEXES).filter(() => this.below(6) > 0);
    const valueOf = (field: string): Document[string] =>
      field === TAGS ? this.some(3, () => this.scalar(field) as string) : this.scalar(field);
    return Object.fromEntries(present.map((field) => [field, this.below(10) === 0 ? null : valueOf(field)]));
  }

  condition(field: string): unknown {
    if (field === TAGS) return this.pick([null, { not: null }, { has: this.scalar(field) }]);
    const nullable = (): Scalar | null => (this.below(6) === 0 ? null : this.scalar(field));
    const bound = (): object => ({ [this.pick(['gt', 'gte', 'lt', 'lte'])]: this.scalar(field) });
    return this.pick([
      nullable(),
      { not: nullable() },
      { in: this.some(5, nullable) },
      ...(field === FLAG ? [] : [bound(), { ...bound(), ...bound(), not: nullable() }]),
      ...(field === TEXT ? [{ startsWith: this.pick(PIECES) }] : []),
    ]);
  }
}

it(`queries and their pages agree with a plain filter (seed ${SEED})`, async () => {
  await using store = await open();
  const generator = new Generator();
  const view = store.json('é *:').withIndexes(INDEXES);
  const documents = new Map(Array.from({ length: 60 }, () => [generator.scalar(TEXT) as string, generator.document()]));
  await view.putMany(documents);
  let matchCount = 0;
  for (let round = 0; round < 120; round += 1) {
    const fields = generator.some(2, () => generator.pick(Object.keys(INDEXES)));
    const filter = Object.fromEntries(fields.map((field) => [field, generator.condition(field)]));
    const [orderBy, reverse] = [generator.pick([undefined, TEXT, NUMBER, FLAG]), generator.pick([true, false])];
    const expected = [...documents]
      .filter(([, document]) => fields.every((field) => holds(document[field] ?? null, filter[field])))
      .sort(([leftId, left], [rightId, right]) => {
        const [a, b] = [left, right].map((document) => document[orderBy ?? ''] ?? null) as [Scalar, Scalar];
        if ((a === null) !== (b === null)) return a === null ? 1 : -1;
        return (compare(a, b) || compare(leftId, rightId)) * (reverse ? -1 : 1);
      });
    const found: unknown[] = [];
    const limit = 5 + generator.below(30);
    for (let cursor: string | null | undefined = null; cursor !== undefined && found.length <= documents.size;) {
      const page: Listing<unknown> = view.find(filter, { orderBy, reverse, limit, cursor });
      found.push(...(await page.toArray()));
      cursor = page.cursor;
    }
    const query = JSON.stringify({ filter, orderBy, reverse, limit });
    assert.deepEqual(found, expected, query);
    assert.equal(await view.count(filter), expected.length, query);
    matchCount += expected.length;
  }
  assert.ok(matchCount > 1000, 'the filters match too little to test the pages');
});
