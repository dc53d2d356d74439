/** Parses and prints positions and distances. An invalid argument aborts the command. */
import { METRES_PER_UNIT } from '@torc/base/geo/area';
import { isValidPosition, type Position } from '@torc/base/geo/geohash';
import { formatAbsoluteValue } from '@torc/lua/numbers/format';
import type { ReplyBuffer } from '@torc/wire/resp/reply-buffer';
import type { Call } from '../call.ts';
import { CommandAborted } from '../errors.ts';
import { parseNumberArg } from '../sorted-sets/scores.ts';

export const UNIT_SYNTAX = 'M | KM | FT | MI';

/** Parses a longitude and the latitude that follows it. */
export function parsePositionArgs(call: Call, arg: number): Position {
  const position = {
    longitude: parseNumberArg(call, arg),
    latitude: parseNumberArg(call, arg + 1),
  };
  if (isValidPosition(position)) return position;
  const pair = `${fixedText(position.longitude, 6)},${fixedText(position.latitude, 6)}`;
  throw new CommandAborted(`ERR invalid longitude,latitude pair ${pair}`);
}

/** Returns the length of a unit in metres. */
export function parseUnitArgAsMetres(call: Call, arg: number): number {
  const unit = METRES_PER_UNIT.find(([name]) => call.isWord(arg, name));
  if (unit === undefined) throw new CommandAborted('ERR unsupported unit provided. please use M, KM, FT, MI');
  return unit[1];
}

export function replyPosition(reply: ReplyBuffer, { longitude, latitude }: Position): void {
  reply.array(2);
  for (const degrees of [longitude, latitude]) reply.double(fixedText(degrees, 17).replace(/\.?0+$/, ''));
}

export function replyDistance(reply: ReplyBuffer, distance: number): void {
  reply.byteString(fixedText(distance, 4));
}

function fixedText(value: number, decimals: number): string {
  const sign = value < 0 || Object.is(value, -0) ? '-' : '';
  return sign + formatAbsoluteValue(Math.abs(value), 'f', decimals, false);
}
