/**
 * Clients that list keys in name order while they and the other clients write. A listing has tiny pages, runs in either
 * direction, and takes each page from a random node. The clients also corrupt name files, and ask for `DBSIZE`.
 */
import type { Level } from '@torc/base/consistency-level';
import { nameFilesIn } from '@torc/storage/sstable/names';
import { createBurstPacer } from './bursts.ts';
import type { SimRandom } from '../random.ts';
import { bulkStringsOf, isArrayReply, type RespCommand } from './requests.ts';
import { bytesToText, LWW_DB } from './buckets.ts';
import type { CallLog } from './call-log.ts';
import type { ClusterWorld } from './cluster-world.ts';
import type { WorkloadPlan } from './plan.ts';
import { isLoggedKey, type ScanResult } from './scans.ts';
import type { SimMember } from './sim-member.ts';

const CLIENTS = 2;
const MAX_FAILURES = 5;
const VALUE_BYTES = 300;
const POSITIONS_PER_COUNT: number = 2 ** 28;

/** The tagged keys outnumber the keys that a page takes from one node, so that node often stops first. */
const KEYS: readonly string[] = [
  ...Array.from({ length: 40 }, (_, n) => `ordered:${n}`),
  ...Array.from({ length: 40 }, (_, n) => `ordered:2{t}${n}`),
];
const PREFIXES = ['', 'ordered:', 'ordered:', 'ordered:', 'ordered:1', 'ordered:2{t}', 'mixed-', '{', '{pair-2}'];
const COUNTS = [2, 5, 5, 20, 40, 100];

interface Listing {
  readonly prefix: string;
  readonly min: string | undefined;
  readonly max: string | undefined;
  readonly isReverse: boolean;
}

export class RangeWorkload {
  readonly listings: ScanResult[] = [];
  readonly #world: ClusterWorld;
  readonly #log: CallLog;
  readonly #random: SimRandom;
  readonly #level: Level;
  readonly #violations: string[] = [];

  constructor(world: ClusterWorld, log: CallLog, random: SimRandom, level: Level) {
    this.#level = level;
    this.#world = world;
    this.#log = log;
    this.#random = random;
  }

  async run(plan: WorkloadPlan): Promise<void> {
    await Promise.all(Array.from({ length: CLIENTS }, (_, n) => this.#runClient(`r${n}`, plan)));
  }

  /** Call when the ring has healed. */
  async checkFinalState(): Promise<string[]> {
    const world = this.#world;
    const all = { prefix: 'ordered:', min: undefined, max: undefined, isReverse: false };
    if (!(await world.settle(this.#list(all, 100, this.#random))))
      this.#violations.push('after healing: the keys cannot be listed');
    // A count is not exact once a damaged record has been overwritten.
    for (const member of world.hasCorruptedMember ? [] : world.members) await world.settle(this.#checkCounts(member));
    return this.#violations.map((what) => `ordered keys: ${what}`);
  }

  async #runClient(client: string, workload: WorkloadPlan): Promise<void> {
    const [world, random] = [this.#world, this.#random.fork(client)];
    const operations = workload.ranges?.operations ?? 0;
    const untilDue = createBurstPacer(world, workload, random, operations);
    for (let done = 0; done < operations; done += 1) {
      await untilDue(done);
      const at = random.pick(world.members);
      if (at.member === undefined) continue;
      const dice = random.below(100);
      if (dice < 65) {
        const value = random.chance(0.25) ? undefined : `${client}.${done}`.padEnd(VALUE_BYTES, '.');
        const write = { db: LWW_DB, key: random.pick(KEYS), kind: 'write', value, level: this.#level } as const;
        await this.#log.ask(at, { ...write, client, use: 'register', isPlain: false });
      } else if (dice < 88) await this.#list(drawListing(random), random.pick(COUNTS), random);
      else if (dice < 94) await this.#listByPattern(at, random.pick(PREFIXES.filter((one) => one !== '')));
      else if (dice < 98)
        await send(at, this.#level, { args: ['DBSIZE'], parse: () => ({ outcome: 'applied', values: [] }) });
      else corruptNameFile(at, random);
    }
  }

  /** Returns false if too many pages have failed. */
  async #list(listing: Listing, count: number, random: SimRandom): Promise<boolean> {
    const { prefix, isReverse } = listing;
    const invoked = this.#log.now();
    const keys: string[] = [];
    let { min = '-', max = '+' } = listing;
    for (let failures = 0; failures < MAX_FAILURES;) {
      const args = [
        'TORC.RANGE',
        prefix,
        'MIN',
        min,
        'MAX',
        max,
        'COUNT',
        String(count),
        ...(isReverse ? ['REV'] : []),
      ];
      const [next, ...page] =
        (await send(random.pick(this.#world.members), this.#level, { args, parse: parsePage })) ?? [];
      if (next === undefined) {
        failures += 1;
        continue;
      }
      if (page.length > count) this.#violations.push(`${args.join(' ')} returns ${page.length} keys`);
      keys.push(...page);
      if (next === '') {
        this.#checkOrder(listing, keys);
        this.#record(keys, invoked, (key) => isInListing(listing, key));
        return true;
      }
      if (isReverse) max = next;
      else min = next;
    }
    return false;
  }

  async #listByPattern(at: SimMember, prefix: string): Promise<void> {
    const invoked = this.#log.now();
    const parse: RespCommand['parse'] = (reply) => {
      const values = bulkStringsOf(reply);
      return values && { outcome: 'applied', values };
    };
    const keys = await send(at, this.#level, { args: ['KEYS', `${prefix}*`], parse });
    if (keys === undefined) return;
    if (new Set(keys).size < keys.length) this.#violations.push(`KEYS ${prefix}* repeats a key`);
    this.#record(keys, invoked, (key) => key.startsWith(prefix));
  }

  #checkOrder(listing: Listing, keys: readonly string[]): void {
    const ascending = listing.isReverse ? keys.toReversed() : keys;
    const wrong = ascending.find(
      (key, at) => !isInListing(listing, key) || (at > 0 && key <= (ascending[at - 1] as string)),
    );
    if (wrong !== undefined)
      this.#violations.push(`the listing ${JSON.stringify(listing)} has ${wrong} twice, out of order or out of bounds`);
  }

  #record(keys: readonly string[], invoked: ScanResult['invoked'], covers: (key: string) => boolean): void {
    this.listings.push({ keys: new Set(keys.filter(isLoggedKey)), invoked, replied: this.#log.now(), covers });
  }

  /** Compares the counts that writes have maintained with a new census. */
  async #checkCounts({ id, member }: SimMember): Promise<void> {
    if (member === undefined) return;
    const { engine, slotCensus } = member.node;
    const scopes = Array.from({ length: 2 ** 32 / POSITIONS_PER_COUNT }, (_, n) => ({
      db: LWW_DB,
      positions: [{ from: n * POSITIONS_PER_COUNT, to: (n + 1) * POSITIONS_PER_COUNT - 1 }],
    }));
    const [kept, records] = [scopes.map((scope) => slotCensus.countOf(scope)), engine.valueCount(LWW_DB)];
    engine.parts.slotCounts.forgetAll();
    await slotCensus.take({ db: LWW_DB, positions: [{ from: 0, to: 2 ** 32 - 1 }] });
    if (engine.valueCount(LWW_DB) !== records) return;
    for (const [n, scope] of scopes.entries()) {
      const counted = slotCensus.countOf(scope);
      if (kept[n] === undefined || counted === undefined) continue;
      this.#world.probe.reached('judged: counts of slots');
      if (kept[n] !== counted) this.#violations.push(`${id} counts ${kept[n]} keys in part ${n}, which has ${counted}`);
    }
  }
}

function drawListing(random: SimRandom): Listing {
  const prefix = random.pick(PREFIXES);
  const inside = KEYS.filter((key) => key.startsWith(prefix));
  const ends = inside.length === 0 ? [] : [random.pick(inside), random.pick(inside)].sort();
  const [min, max] = ends.map((key) => (random.chance(0.3) ? random.pick(['[', '(']) + key : undefined));
  return { prefix, min, max, isReverse: random.chance(0.5) };
}

function isInListing({ prefix, min, max }: Listing, key: string): boolean {
  const isAboveMin = min === undefined || key > min.slice(1) || `[${key}` === min;
  const isBelowMax = max === undefined || key < max.slice(1) || `[${key}` === max;
  return key.startsWith(prefix) && isAboveMin && isBelowMax;
}

/** Resolves to the values of the reply, or to `undefined` if the command has failed. */
async function send(at: SimMember, level: Level, command: RespCommand): Promise<readonly string[] | undefined> {
  const connection = at.member && at.connect();
  const [answer] = (await connection?.send({ db: LWW_DB, level }, [command])) ?? [];
  connection?.close();
  return answer?.outcome === 'applied' ? answer.values : undefined;
}

/** The values are the next bound, or '' at the end, and then the keys. */
const parsePage: RespCommand['parse'] = (reply) => {
  const [next, page] = isArrayReply(reply) ? reply : [];
  const keys = page === undefined ? undefined : bulkStringsOf(page);
  if (keys === undefined || !(next === null || next instanceof Uint8Array)) return undefined;
  return { outcome: 'applied', values: [next === null ? '' : bytesToText(next), ...keys] };
};

function corruptNameFile({ disk }: SimMember, random: SimRandom): void {
  const files = disk.inspect().filter(({ path, sizeBytes }) => nameFilesIn([path]).length > 0 && sizeBytes > 0);
  if (files.length === 0) return;
  const { path, sizeBytes } = random.pick(files);
  disk.flipBit(path, random.below(sizeBytes), random.below(8));
}
