/** Times one client that lists random prefixes. Deno runs this file too, so it imports nothing. */

/** Lists the keys with a prefix, of which there are `count`, and resolves to the number that it has found. */
export type Lister = (prefix: string, count: number) => Promise<number>;

export interface PageTimes {
  readonly count: number;
  readonly medianMs: number;
  readonly p99Ms: number;
}

const PAGE_DIGITS = [1, 3];
const KEY_DIGITS = 12;

/** The keys must be named like those of `keyNameOf`. Half of the time is a warm-up. */
export async function timePages(list: Lister, keys: number, seconds: number): Promise<PageTimes[]> {
  const all: PageTimes[] = [];
  for (const digits of PAGE_DIGITS) {
    const count = 10 ** digits;
    const timesMs: number[] = [];
    for (const endMs = performance.now() + 2000 * seconds; performance.now() < endMs || timesMs.length < 2;) {
      const page = String(Math.floor(Math.random() * Math.floor(keys / count)));
      const prefix = `key:${page.padStart(KEY_DIGITS - digits, '0')}`;
      const beganMs = performance.now();
      const found = await list(prefix, count);
      timesMs.push(performance.now() - beganMs);
      if (found !== count) throw new Error(`the prefix ${prefix} has ${count} keys, but ${found} were listed`);
    }
    const sorted = timesMs.slice(timesMs.length >>> 1).sort((a, b) => a - b);
    const at = (fraction: number): number => sorted[Math.floor(fraction * sorted.length)] as number;
    all.push({ count, medianMs: at(0.5), p99Ms: at(0.99) });
  }
  return all;
}
