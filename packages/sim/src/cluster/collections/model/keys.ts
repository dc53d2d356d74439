/** The state of the sequential model of collections: a few keys, whose values are immutable. */

export type Words = readonly string[];

/** A reply as the model gives it. An error is its code after a minus sign, as in `-WRONGTYPE`. */
export type Result = null | number | string | readonly Result[];

export type Entry = readonly [name: string, value: string];

export interface StreamData {
  /** Each name is the sequence number of an entry's ID. */
  readonly entries: readonly Entry[];
  readonly last: number;
  /** The only consumer group, with the sequence numbers of its last delivered entry and of its pending ones. */
  readonly group?: { readonly delivered: number; readonly pending: readonly number[] };
}

interface DataOf {
  readonly string: string;
  readonly list: Words;
  /** Sorted, as are the fields of a hash. */
  readonly set: Words;
  readonly hash: readonly Entry[];
  /** Sorted by score, and then by member. */
  readonly zset: readonly Entry[];
  readonly stream: StreamData;
}

export interface Value {
  readonly type: keyof DataOf;
  readonly data: DataOf[keyof DataOf];
  /** Whether the key has an expiry. The model has no clock, so such a key may vanish at any moment. */
  readonly isVolatile: boolean;
}

/** Ends a modelled command with an error reply. Commands throw it before they change anything. */
export class ModelError extends Error {}

export type ModelCommand = (keys: Keys, args: Words) => Result;

export class Keys {
  readonly values: Map<string, Value>;

  constructor(from?: Keys) {
    this.values = new Map(from?.values);
  }

  get<Type extends keyof DataOf>(key: string | undefined, type: Type): DataOf[Type] | undefined {
    const value = this.values.get(key as string);
    if (value !== undefined && value.type !== type) throw new ModelError('WRONGTYPE');
    return value?.data as DataOf[Type] | undefined;
  }

  /** Keeps the key's expiry. An empty array deletes the key. */
  set<Type extends keyof DataOf>(key: string | undefined, type: Type, data: DataOf[Type]): void {
    const isVolatile = this.values.get(key as string)?.isVolatile ?? false;
    if (Array.isArray(data) && data.length === 0) this.delete(key);
    else this.values.set(key as string, { type, data, isVolatile });
  }

  delete(key: string | undefined): boolean {
    return this.values.delete(key as string);
  }

  /** Equal states have equal texts. */
  text(): string {
    return JSON.stringify([...this.values].sort(byName));
  }
}

export function byName([a]: readonly [string, unknown], [b]: readonly [string, unknown]): number {
  return a < b ? -1 : Number(a > b);
}

export function pairsOf(words: Words): Entry[] {
  return words.flatMap((word, at): Entry[] => (at % 2 === 0 ? [[word, words[at + 1] as string]] : []));
}

/** Converts Redis's inclusive indexes, which count from the end if negative, into the arguments of `slice`. */
export function bounds(length: number, start: string | undefined, stop: string | undefined): [number, number] {
  const absolute = (index: number): number => (index < 0 ? length + index : index);
  const from = Math.min(length, Math.max(0, absolute(Number(start))));
  return [from, Math.max(from, Math.min(length, absolute(Number(stop)) + 1))];
}
