/**
 * Maps positions to scores. The map is a grid of 2^level by 2^level cells, and a cell's number interleaves the bits of
 * its column and its row. A score is the number of a cell at level 26, so every larger cell is one range of scores.
 *
 * The order of the floating-point operations is part of the format: it decides the last bit of a score.
 */
export interface Position {
  readonly longitude: number;
  readonly latitude: number;
}

export interface Cell {
  readonly level: number;
  readonly column: number;
  readonly row: number;
}

export interface Bounds {
  readonly west: number;
  readonly east: number;
  readonly south: number;
  readonly north: number;
}

export const FINEST_GEOHASH_LEVEL = 26;

export const MAX_LONGITUDE = 180;
/** The limit of the Web Mercator projection. */
export const MAX_LATITUDE = 85.05112878;
const TWO_32 = 4294967296;
const BASE_32 = '0123456789bcdefghjkmnpqrstuvwxyz';

export function isValidPosition({ longitude, latitude }: Position): boolean {
  return Math.abs(longitude) <= MAX_LONGITUDE && Math.abs(latitude) <= MAX_LATITUDE;
}

export function geohashCellAt(
  { longitude, latitude }: Position,
  level: number,
  maxLatitude: number = MAX_LATITUDE,
): Cell {
  const indexOf = (degrees: number, max: number): number => Math.floor(((degrees + max) / (2 * max)) * 2 ** level);
  return { level, column: indexOf(longitude, MAX_LONGITUDE), row: indexOf(latitude, maxLatitude) };
}

export function cellBoundsOf({ level, column, row }: Cell): Bounds {
  const edgeOf = (index: number, max: number): number => ((index >>> 0) / 2 ** level) * (2 * max) - max;
  return {
    west: edgeOf(column, MAX_LONGITUDE),
    east: edgeOf(column + 1, MAX_LONGITUDE),
    south: edgeOf(row, MAX_LATITUDE),
    north: edgeOf(row + 1, MAX_LATITUDE),
  };
}

/** Returns the lowest score in a cell, and the lowest one after it. */
export function scoreRangeOf(cell: Cell): readonly [number, number] {
  const width = 4 ** (FINEST_GEOHASH_LEVEL - cell.level);
  const number = numberOf(cell);
  return [number * width, (number + 1) * width];
}

export function geohashScoreOf(position: Position): number {
  return numberOf(geohashCellAt(position, FINEST_GEOHASH_LEVEL));
}

/** Returns the centre of a score's cell. ZADD can store any score, so it is first reduced to 64 bits. */
export function positionOfGeohashScore(score: number): Position {
  const whole = Math.abs(score) < 2 ** 64 && score > -(2 ** 63) ? Math.trunc(score) : score < 0 ? 2 ** 63 : 0;
  const high = Math.floor(whole / TWO_32) >>> 0;
  const low = whole >>> 0;
  const { west, east, south, north } = cellBoundsOf({
    level: FINEST_GEOHASH_LEVEL,
    column: evenBits(high >>> 1) * 0x10000 + evenBits(low >>> 1),
    row: evenBits(high) * 0x10000 + evenBits(low),
  });
  return {
    longitude: Math.min((west + east) / 2, MAX_LONGITUDE),
    latitude: Math.min((south + north) / 2, MAX_LATITUDE),
  };
}

/** Returns the standard geohash, whose grid reaches the poles. A score has bits for only ten of its 11 characters. */
export function geohashText(position: Position): string {
  const { column, row } = geohashCellAt(position, FINEST_GEOHASH_LEVEL, 90);
  const number = numberOf({ level: FINEST_GEOHASH_LEVEL, column: column % 2 ** FINEST_GEOHASH_LEVEL, row });
  let text = '';
  for (let unit = 2 ** (2 * FINEST_GEOHASH_LEVEL - 5); unit > 1; unit /= 32) text += BASE_32[(number / unit) & 31];
  return `${text}0`;
}

function numberOf({ column, row }: Cell): number {
  const high = 2 * spreadBits(column >>> 16) + spreadBits(row >>> 16);
  return high * TWO_32 + (2 * spreadBits(column & 0xffff) + spreadBits(row & 0xffff));
}

/** Moves bit n of a 16-bit number to bit 2n. */
function spreadBits(half: number): number {
  let bits = (half | (half << 8)) & 0x00ff00ff;
  bits = (bits | (bits << 4)) & 0x0f0f0f0f;
  bits = (bits | (bits << 2)) & 0x33333333;
  return (bits | (bits << 1)) & 0x55555555;
}

/** The inverse of `spreadBits`. It ignores the odd bits. */
function evenBits(word: number): number {
  let bits = word & 0x55555555;
  bits = (bits | (bits >>> 1)) & 0x33333333;
  bits = (bits | (bits >>> 2)) & 0x0f0f0f0f;
  bits = (bits | (bits >>> 4)) & 0x00ff00ff;
  return (bits | (bits >>> 8)) & 0xffff;
}
