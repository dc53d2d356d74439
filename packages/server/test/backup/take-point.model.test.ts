/**
 * Runs `takePoint` against a model of a store, with every sequence of events between its requests. Each point must
 * equal its snapshot, which has every earlier write and no half of a transfer.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type PointSource, takePoint } from '../../src/backup/take-point.ts';

const POINTS = 3;
const MAX_EVENTS = 3;
/** A `crash` fails the next request, and a `flush` changes keys without naming them. */
const EVENTS = ['transfer a b', 'transfer b c', 'flush', 'crash'] as const;

type State = Readonly<Record<string, number>>;
type Source = PointSource<number, string, State>;
/** The event before each request, if there is one. */
type Schedule = readonly ((typeof EVENTS)[number] | undefined)[];

class Crash extends Error {}

class ModelStore implements Source {
  requestCount = 0;
  #state: State = { a: 5, b: 5, c: 5 };
  readonly #feed: (string | null)[] = [];
  readonly #schedule: Schedule;

  constructor(schedule: Schedule) {
    this.#schedule = schedule;
  }

  async cursor(): Promise<number> {
    this.#runEvent();
    return this.#feed.length;
  }

  async namesAfter(cursor: number): ReturnType<Source['namesAfter']> {
    this.#runEvent();
    const names = this.#feed.slice(cursor);
    return names.includes(null) ? undefined : { cursor: this.#feed.length, names: names as string[] };
  }

  async snapshot(): Promise<State> {
    this.#runEvent();
    return this.#state;
  }

  #runEvent(): void {
    const [event, from = '', to = ''] = this.#schedule[this.requestCount]?.split(' ') ?? [];
    const state = this.#state;
    this.requestCount += 1;
    if (event === 'crash') throw new Crash();
    if (event === 'flush') {
      this.#state = { a: 0, b: 0, c: 0 };
      this.#feed.push(null);
    } else if (event === 'transfer') {
      this.#state = { ...state, [from]: (state[from] ?? 0) - 1, [to]: (state[to] ?? 0) + 1 };
      this.#feed.push(from, to);
    }
  }
}

/** Returns the number of requests, or `undefined` if a point differs from its snapshot. */
async function follow(schedule: Schedule, take: typeof takePoint): Promise<number | undefined> {
  const store = new ModelStore(schedule);
  let saved: { cursor: number; state: State } | undefined;
  for (let count = 0; count < POINTS;) {
    try {
      const { cursor, snapshot, names } = await take(store, saved?.cursor);
      const changes = Object.fromEntries((names ?? Object.keys(snapshot)).map((name) => [name, snapshot[name] ?? 0]));
      const state = { ...saved?.state, ...changes };
      if (Object.keys(snapshot).some((name) => state[name] !== snapshot[name])) return undefined;
      [saved, count] = [{ cursor, state }, count + 1];
    } catch (error) {
      if (!(error instanceof Crash)) throw error;
    }
  }
  return store.requestCount;
}

/** Returns a schedule that begins with `schedule`, and leads to a wrong point. */
async function findFailure(take: typeof takePoint, schedule: Schedule = []): Promise<Schedule | undefined> {
  const requestCount = await follow(schedule, take);
  if (requestCount === undefined) return schedule;
  if (schedule.filter((event) => event !== undefined).length === MAX_EVENTS) return undefined;
  for (let at = schedule.length; at < requestCount; at += 1) {
    for (const event of EVENTS) {
      const found = await findFailure(take, [...Array.from({ length: at }, (_, index) => schedule[index]), event]);
      if (found !== undefined) return found;
    }
  }
  return undefined;
}

test('no interleaving of transfers, flushes and crashes leads to a wrong point', async () => {
  assert.equal(await findFailure(takePoint), undefined);
});

const PLANTED_BUGS: Record<string, typeof takePoint> = {
  'the feed is read only before the snapshot': async (source, previous) => {
    const read = previous === undefined ? undefined : await source.namesAfter(previous);
    return read === undefined ? takePoint(source, undefined) : { ...read, snapshot: await source.snapshot() };
  },
  'the cursor of the second read is saved': async (source, previous) => {
    if (previous === undefined) return takePoint(source, undefined);
    const [snapshot, read] = [await source.snapshot(), await source.namesAfter(previous)];
    return read === undefined ? takePoint(source, undefined) : { ...read, snapshot };
  },
  'the first cursor is taken after the snapshot': async (source, previous) => {
    const point = await takePoint(source, previous);
    return point.names === undefined ? { ...point, cursor: await source.cursor() } : point;
  },
  'a flush that the second read finds is left to the next point': async (source, previous) => {
    const before = previous === undefined ? undefined : await source.namesAfter(previous);
    if (before === undefined) return takePoint(source, undefined);
    const [snapshot, after] = [await source.snapshot(), await source.namesAfter(before.cursor)];
    return { cursor: before.cursor, snapshot, names: [...before.names, ...(after?.names ?? [])] };
  },
};
for (const [bug, take] of Object.entries(PLANTED_BUGS)) {
  test(`the model finds a wrong point if ${bug}`, async () => {
    assert.notEqual(await findFailure(take), undefined);
  });
}
