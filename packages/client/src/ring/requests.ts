/** What is asked of the doors of a ring for the calls of the library, as the arguments of commands. */
import type { WriteHow } from '../api/driver.ts';
import { idOfText } from '../api/ids.ts';
import type { Level } from '@torc/base/level';
import type { Argument } from './door.ts';

export function getRequest(key: Uint8Array, level: Level | undefined): readonly Argument[] {
  return ['TORC.GET', key, ...levelWords(level)];
}

export function putRequest(
  key: Uint8Array,
  value: Uint8Array,
  { context, expiresInMs, expiresAtMs, id }: WriteHow,
  level: Level | undefined,
): readonly Argument[] {
  return [
    'TORC.PUT',
    key,
    value,
    ...expiryWords(expiresInMs, expiresAtMs),
    ...(context === undefined ? [] : ['CONTEXT', context.toString()]),
    ...(id === undefined ? [] : ['ID', id]),
    ...levelWords(level),
  ];
}

export function resolveRequest(key: Uint8Array, id: string, level: Level | undefined): readonly Argument[] {
  return ['TORC.RESOLVE', key, idOfText(id), ...levelWords(level)];
}

export function expiryWords(inMs: number | undefined, atMs: number | undefined): readonly string[] {
  if (inMs !== undefined) return ['PX', String(inMs)];
  return atMs === undefined ? [] : ['PXAT', String(atMs)];
}

function levelWords(level: Level | undefined): readonly string[] {
  return level === undefined ? [] : ['LEVEL', String(level)];
}
