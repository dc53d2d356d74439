/** The state of the sequential model of collections: a few keys, whose values are immutable. */

export type CommandArgs = readonly string[];

/** A reply as the model gives it. An error is its code after a minus sign, as in `-WRONGTYPE`. */
export type ModelReply = null | number | string | readonly ModelReply[];

export type NameValuePair = readonly [name: string, value: string];

export interface ModelStream {
  /** Each name is the sequence number of an entry's ID. */
  readonly entries: readonly NameValuePair[];
  readonly last: number;
  /** The only consumer group, with the sequence numbers of its last delivered entry and of its pending ones. */
  readonly group?: { readonly delivered: number; readonly pending: readonly number[] };
}

interface DataOf {
  readonly string: string;
  readonly list: CommandArgs;
  /** Sorted, as are the fields of a hash. */
  readonly set: CommandArgs;
  readonly hash: readonly NameValuePair[];
  /** Sorted by score, and then by member. */
  readonly zset: readonly NameValuePair[];
  readonly stream: ModelStream;
  /** The text of an array of strings. */
  readonly json: string;
}

export interface ModelValue {
  readonly type: keyof DataOf;
  readonly data: DataOf[keyof DataOf];
  /** Whether the key has an expiry. The model has no clock, so such a key may vanish at any moment. */
  readonly isVolatile: boolean;
}

/** Ends a modelled command with an error reply. Commands throw it before they change anything. */
export class ModelCommandError extends Error {}

export type ModelCommand = (keys: ModelKeyspace, args: CommandArgs) => ModelReply;

export class ModelKeyspace {
  readonly values: Map<string, ModelValue>;

  constructor(from?: ModelKeyspace) {
    this.values = new Map(from?.values);
  }

  get<Type extends keyof DataOf>(key: string | undefined, type: Type): DataOf[Type] | undefined {
    const value = this.values.get(key as string);
    if (value !== undefined && value.type !== type) throw new ModelCommandError('WRONGTYPE');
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
    return JSON.stringify([...this.values].sort(comparePairsByName));
  }
}

export function comparePairsByName([a]: readonly [string, unknown], [b]: readonly [string, unknown]): number {
  return a < b ? -1 : Number(a > b);
}

export function toNameValuePairs(words: CommandArgs): NameValuePair[] {
  return words.flatMap((word, at): NameValuePair[] => (at % 2 === 0 ? [[word, words[at + 1] as string]] : []));
}

/** Converts Redis's inclusive indexes, which count from the end if negative, into the arguments of `slice`. */
export function redisRangeToSliceBounds(
  length: number,
  start: string | undefined,
  stop: string | undefined,
): [number, number] {
  const absolute = (index: number): number => (index < 0 ? length + index : index);
  const from = Math.min(length, Math.max(0, absolute(Number(start))));
  return [from, Math.max(from, Math.min(length, absolute(Number(stop)) + 1))];
}
