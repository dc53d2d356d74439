/** The bounds of a range of ordered names. */
import { TorcError } from '../errors.ts';
import type { KnownOptions } from '../options.ts';

/** A range, which is unlimited on a side without a bound. Each side may have only one. */
export interface Bounds<Name = string> {
  /** Only items after this one. */
  readonly gt?: Name | undefined;
  /** Only this item and later ones. */
  readonly gte?: Name | undefined;
  /** Only items before this one. */
  readonly lt?: Name | undefined;
  /** Only this item and earlier ones. */
  readonly lte?: Name | undefined;
}

export const BOUNDS_OPTIONS: KnownOptions<Bounds> = { gt: 'string', gte: 'string', lt: 'string', lte: 'string' };

export interface Bound<T> {
  readonly value: T;
  readonly isExclusive: boolean;
}

export interface Order<T, Name = string> {
  /** Throws `invalid` if the text is no bound. */
  parse(text: Name): T;
  compare(a: T, b: T): number;
}

/** Returns the lower and the upper bound. Throws `invalid` if they contradict each other. */
export function parseBounds<T, Name = string>(
  { gt, gte, lt, lte }: Bounds<Name>,
  order: Order<T, Name>,
): [lower: Bound<T> | undefined, upper: Bound<T> | undefined] {
  const [lower, upper] = [boundOf('gt', gt, gte, order), boundOf('lt', lt, lte, order)];
  if (lower !== undefined && upper !== undefined && order.compare(lower.value, upper.value) > 0) throw crossedBounds();
  return [lower, upper];
}

export function crossedBounds(): TorcError {
  return new TorcError('invalid', 'the lower bound is above the upper one: swap them, even with reverse');
}

function boundOf<T, Name>(
  name: string,
  exclusive: Name | undefined,
  inclusive: Name | undefined,
  order: Order<T, Name>,
): Bound<T> | undefined {
  if (exclusive !== undefined && inclusive !== undefined)
    throw new TorcError('invalid', `${name} and ${name}e cannot be used together`);
  const text = exclusive === undefined ? inclusive : exclusive;
  return text === undefined ? undefined : { value: order.parse(text), isExclusive: exclusive !== undefined };
}
