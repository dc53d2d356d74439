/** Reads the replies to the views' commands. */
import { bufferOf, isByteArray } from '../bytes.ts';
import { TorcError } from '../errors.ts';
import type { ScriptValue } from '../script-value.ts';

/** Returns the bytes of a bulk reply, or `undefined` for a null. */
export function bytesIn(reply: ScriptValue | undefined): Uint8Array | undefined {
  if (isByteArray(reply)) return reply;
  if (reply === null) return undefined;
  throw new TorcError('protocol', 'a node sent a malformed reply: expected a string');
}

export function textIn(reply: ScriptValue | undefined): string {
  return typeof reply === 'string' ? reply : bufferOf(bytesIn(reply) ?? new Uint8Array(0)).toString();
}

export function listIn(reply: ScriptValue | undefined): readonly ScriptValue[] {
  if (Array.isArray(reply)) return reply as readonly ScriptValue[];
  throw new TorcError('protocol', 'a node sent a malformed reply: expected an array');
}

/** Splits a flat reply, such as that of `HGETALL`, into pairs. */
export function pairsOf(items: readonly ScriptValue[]): (readonly [name: string, value: ScriptValue])[] {
  return Array.from({ length: items.length >>> 1 }, (_, at) => [textIn(items[2 * at]), items[2 * at + 1] ?? null]);
}

export function scoreIn(reply: ScriptValue): number {
  return Number(textIn(reply).replace('inf', 'Infinity'));
}
