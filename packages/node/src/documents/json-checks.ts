/** Checks the shape of JSON that comes from a peer or from a file. */
import { fallbackOn } from '@torc/base/errors';

/** Returns `undefined` if the text is not JSON. */
export function parseJson(text: string): unknown {
  return fallbackOn([SyntaxError], undefined, (): unknown => JSON.parse(text));
}

export function isText(value: unknown): value is string {
  return typeof value === 'string';
}

export function isListOf<T>(value: unknown, isItem: (item: unknown) => item is T): value is readonly T[] {
  return Array.isArray(value) && value.every(isItem);
}
