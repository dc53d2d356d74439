/** The workloads whose requests are single pipelines of writes. */
import type { LoadConnection } from './load-connection.ts';
import { EffectCount, type NumberReader, type Workload } from './workload.ts';

export const LOAD_KEY_PREFIX = 'load:';
const SHOP = `${LOAD_KEY_PREFIX}shop`;

/** A request sets one group of keys to its serial number. */
export class PlainWrites implements Workload {
  readonly #groups: number;
  readonly #pipelineLength: number;
  /** The values that each group may hold, with the last serial number that was sent before their acknowledgement. */
  readonly #candidates: Map<number, number>[] = [];
  #serial = 0;

  constructor({ groups, pipelineLength }: { readonly groups: number; readonly pipelineLength: number }) {
    this.#groups = groups;
    this.#pipelineLength = pipelineLength;
  }

  async request(connection: LoadConnection): Promise<string | undefined> {
    const group = this.#serial % this.#groups;
    const serial = (this.#serial += 1);
    const candidates = (this.#candidates[group] ??= new Map([[0, 0]])).set(serial, Infinity);
    const { error } = await connection.send(
      Array.from({ length: this.#pipelineLength }, (_, at) => ['SET', keyOf(group, at), String(serial)]),
    );
    if (error !== undefined) return error;
    candidates.set(serial, this.#serial);
    for (const [value, lastConcurrent] of candidates) if (lastConcurrent < serial) candidates.delete(value);
    return undefined;
  }

  /** Reads one key of each group. */
  async check(read: NumberReader): Promise<string[]> {
    const keys = this.#candidates.map((_, group) => keyOf(group, group % this.#pipelineLength));
    const values = await read(keys.map((key) => ['GET', key]));
    return values.flatMap((value, group) =>
      this.#candidates[group]?.has(value) === true ? [] : `${keys[group]} has the overwritten value ${value}`,
    );
  }
}

/** A request is a transaction that moves a unit from one of many keys to a shared one. */
export class HotKeyTransfers implements Workload {
  readonly #purchases: EffectCount[] = [];
  readonly #buyers: number;
  #serial = 0;

  constructor(buyers: number) {
    this.#buyers = buyers;
  }

  async request(connection: LoadConnection): Promise<string | undefined> {
    const buyer = this.#serial++ % this.#buyers;
    const purchases = (this.#purchases[buyer] ??= new EffectCount());
    const transfer = [['MULTI'], ['DECRBY', keyOf('buyer', buyer), '1'], ['INCRBY', SHOP, '1'], ['EXEC']];
    const { error } = await connection.send(transfer);
    purchases.record(error);
    return error;
  }

  async check(read: NumberReader): Promise<string[]> {
    const balances = await read([...this.#purchases.map((_, buyer) => ['GET', keyOf('buyer', buyer)]), ['GET', SHOP]]);
    const total = balances.reduce((sum, balance) => sum + balance, 0);
    return [
      ...(total === 0 ? [] : [`the balances of the shop and its buyers add up to ${total}`]),
      ...this.#purchases.flatMap((count, buyer) => count.check(`the debt of buyer ${buyer}`, -(balances[buyer] ?? 0))),
    ];
  }
}

/** A request increments a key that no other workload uses. */
export class BystanderIncrements implements Workload {
  readonly #increments = new EffectCount();

  async request(connection: LoadConnection): Promise<string | undefined> {
    const { error } = await connection.send([['INCR', 'bystander']]);
    this.#increments.record(error);
    return error;
  }

  async check(read: NumberReader): Promise<string[]> {
    const [stored] = await read([['GET', 'bystander']]);
    return this.#increments.check("the bystander's counter", stored);
  }
}

function keyOf(group: number | string, index: number): string {
  return `${LOAD_KEY_PREFIX}${group}:${index}`;
}
