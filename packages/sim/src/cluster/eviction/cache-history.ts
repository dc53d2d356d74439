/**
 * Checks the values that clients have observed for keys that may be evicted. Every written value is unique.
 *
 * 1. Once a value has been observed to be replaced or absent, it never reappears.
 * 2. A key that no policy may evict never becomes absent.
 * 3. A read returns a complete value that a client has written, or nothing.
 */

/** An observation of a key's committed state: a strict read, or an acknowledged strict write. */
interface Sighting {
  readonly value: string | undefined;
  readonly beganMs: number;
  readonly endedMs: number;
}

interface KeyHistory {
  readonly written: Set<string>;
  readonly sightings: Sighting[];
  mustStay: boolean;
}

export class CacheHistory {
  readonly #keys = new Map<string, KeyHistory>();

  /** Call before the write is sent. */
  noteWrite(key: string, value: string, mustStay: boolean): void {
    const history = this.#of(key);
    history.written.add(value);
    history.mustStay = mustStay;
  }

  noteSighting(key: string, sighting: Sighting): void {
    this.#of(key).sightings.push(sighting);
  }

  /** The number of keys that were seen with a value, and later without one. */
  get goneCount(): number {
    return [...this.#keys.values()].filter(({ sightings }) => firstLoss(sightings) !== undefined).length;
  }

  check(): string[] {
    return [...this.#keys].flatMap(([key, history]) => {
      const problem = problemOf(history);
      return problem === undefined ? [] : [`key ${key}: ${problem}`];
    });
  }

  #of(key: string): KeyHistory {
    const history = this.#keys.get(key) ?? { written: new Set(), sightings: [], mustStay: false };
    this.#keys.set(key, history);
    return history;
  }
}

function problemOf({ written, sightings, mustStay }: KeyHistory): string | undefined {
  const foreign = sightings.find(({ value }) => value !== undefined && !written.has(value));
  if (foreign !== undefined) return `a read returned ${shown(foreign)}, which is no whole value`;
  const loss = mustStay ? firstLoss(sightings) : undefined;
  if (loss !== undefined) return `no policy may evict it, but a read returned ${shown(loss)}`;
  for (const first of sightings.filter(({ value }) => value !== undefined)) {
    const others = sightings.filter((other) => other.value !== first.value && follows(other, first));
    const back = sightings.find((last) => last.value === first.value && others.some((other) => follows(last, other)));
    if (back !== undefined) return `a value that was gone has returned: ${shown(back)}`;
  }
  return undefined;
}

function firstLoss(sightings: readonly Sighting[]): Sighting | undefined {
  return sightings.find(
    (later) => later.value === undefined && sightings.some((one) => one.value !== undefined && follows(later, one)),
  );
}

function follows(later: Sighting, earlier: Sighting): boolean {
  return later.beganMs > earlier.endedMs;
}

function shown({ value, endedMs }: Sighting): string {
  return `${value?.slice(0, 40) ?? 'nothing'} at ${endedMs.toFixed(1)} ms`;
}
