/** Distances on a spherical Earth, and the cells that cover a circle or a box. All lengths are in metres. */
import {
  type Bounds,
  cellBoundsOf,
  type Cell,
  geohashCellAt,
  FINEST_GEOHASH_LEVEL,
  MAX_LATITUDE,
  MAX_LONGITUDE,
  type Position,
} from './geohash.ts';

export type SearchShape = { readonly radiusM: number } | { readonly widthM: number; readonly heightM: number };

export interface SearchArea {
  readonly centre: Position;
  readonly outline: SearchShape;
}

export const METRES_PER_UNIT = [
  ['m', 1],
  ['km', 1000],
  ['ft', 0.3048],
  ['mi', 1609.34],
] as const;

/** The radius that Redis assumes. */
const EARTH_RADIUS_M = 6372797.560856;
/** Half the width of the Web Mercator map. */
const HALF_MAP_M = 20037726.37;
const RADIANS_PER_DEGREE: number = Math.PI / 180;

/** The steps east and north to a cell and its neighbours. Unsorted results have this order, as in Redis. */
const NEIGHBOURS = [
  [0, 0],
  [0, 1],
  [0, -1],
  [1, 0],
  [-1, 0],
  [1, 1],
  [-1, 1],
  [1, -1],
  [-1, -1],
] as const;

/** The great-circle distance, by the haversine formula. */
export function distanceMetres(from: Position, to: Position): number {
  const across = Math.sin((radians(to.longitude) - radians(from.longitude)) / 2);
  if (across === 0) return meridianDistanceM(from, to);
  const along = Math.sin((radians(to.latitude) - radians(from.latitude)) / 2);
  const haversine = along * along + Math.cos(radians(from.latitude)) * Math.cos(radians(to.latitude)) * across * across;
  return 2 * EARTH_RADIUS_M * Math.asin(Math.min(1, Math.sqrt(haversine)));
}

/** Returns a position's distance from the centre, or `undefined` if it lies outside the area. */
export function distanceIfInsideArea({ centre, outline }: SearchArea, position: Position): number | undefined {
  if ('radiusM' in outline) {
    // This needs no trigonometry. The margin leaves every close case to the exact formula.
    if (meridianDistanceM(centre, position) > outline.radiusM + 1) return undefined;
    const distance = distanceMetres(centre, position);
    return distance > outline.radiusM ? undefined : distance;
  }
  if (meridianDistanceM(centre, position) > outline.heightM / 2) return undefined;
  const onMeridian = { longitude: centre.longitude, latitude: position.latitude };
  return distanceMetres(position, onMeridian) > outline.widthM / 2 ? undefined : distanceMetres(centre, position);
}

/**
 * Returns distinct cells of one level that contain all of the area. Those that Redis searches come first, in its order.
 * They can miss parts of an area at a high latitude, and the positions on the grid's eastern and northern edges.
 */
export function coveringCells(area: SearchArea): Cell[] {
  const cells = nearestCells(area);
  const { level } = cells[0] as Cell;
  for (const bounds of enclosingBounds(area)) {
    // A position on the eastern or northern edge lies in a column or row beyond the last.
    const first = geohashCellAt({ longitude: bounds.west, latitude: bounds.south }, level);
    const last = geohashCellAt({ longitude: bounds.east, latitude: bounds.north }, level);
    for (let row = first.row; row <= last.row; row += 1) {
      for (let column = first.column; column <= last.column; column += 1) {
        if (!cells.some((cell) => cell.column === column && cell.row === row)) cells.push({ level, column, row });
      }
    }
  }
  return cells;
}

/** Returns bounds within the grid that enclose the area: two if it reaches the date line. */
function enclosingBounds({ centre: { longitude, latitude }, outline }: SearchArea): Bounds[] {
  const [eastM, northM] = reachOf(outline);
  const northward = northM / EARTH_RADIUS_M / RADIANS_PER_DEGREE;
  const south = Math.max(-MAX_LATITUDE, latitude - northward);
  const north = Math.min(MAX_LATITUDE, latitude + northward);
  // The haversine formula, solved for the longitude on the shortest parallel.
  const sine = Math.sin(Math.min(eastM / EARTH_RADIUS_M, Math.PI) / 2) / Math.cos(radians(Math.max(north, -south)));
  const eastward = sine < 1 ? (2 * Math.asin(sine)) / RADIANS_PER_DEGREE : MAX_LONGITUDE;
  const [west, east] = [longitude - eastward, longitude + eastward];
  const bounds = [{ west: Math.max(west, -MAX_LONGITUDE), east: Math.min(east, MAX_LONGITUDE), south, north }];
  if (west <= -MAX_LONGITUDE) bounds.push({ west: west + 2 * MAX_LONGITUDE, east: MAX_LONGITUDE, south, north });
  if (east >= MAX_LONGITUDE) bounds.push({ west: -MAX_LONGITUDE, east: east - 2 * MAX_LONGITUDE, south, north });
  return bounds;
}

/** Returns up to nine different cells: the one with the centre, and the neighbours into which the area reaches. */
function nearestCells(area: SearchArea): Cell[] {
  const bounds = boundsAround(area);
  let middle = geohashCellAt(area.centre, levelFor(area));
  if (middle.level > 1 && !neighboursCover(middle, bounds)) middle = geohashCellAt(area.centre, middle.level - 1);
  const own = cellBoundsOf(middle);
  const cells: Cell[] = [];
  for (const [east, north] of NEIGHBOURS) {
    const isBeyond =
      (east < 0 && own.west < bounds.west) ||
      (east > 0 && own.east > bounds.east) ||
      (north < 0 && own.south < bounds.south) ||
      (north > 0 && own.north > bounds.north);
    const cell = neighbourOf(middle, east, north);
    const isListed = cells.some(({ column, row }) => column === cell.column && row === cell.row);
    if (!isListed && (middle.level === 1 || !isBeyond)) cells.push(cell);
  }
  return cells;
}

/** Estimates the finest level at which nine cells cover the area. Cells are narrower near the poles. */
function levelFor({ centre, outline }: SearchArea): number {
  const reachM = 'radiusM' in outline ? outline.radiusM : Math.hypot(outline.widthM / 2, outline.heightM / 2);
  if (reachM === 0) return FINEST_GEOHASH_LEVEL;
  const latitude = Math.abs(centre.latitude);
  let level = latitude > 80 ? -3 : latitude > 66 ? -2 : -1;
  for (let sizeM = reachM; sizeM < HALF_MAP_M && level < FINEST_GEOHASH_LEVEL; sizeM *= 2) level += 1;
  return Math.max(1, level);
}

function boundsAround({ centre: { longitude, latitude }, outline }: SearchArea): Bounds {
  const [eastM, northM] = reachOf(outline);
  const northward = northM / EARTH_RADIUS_M / RADIANS_PER_DEGREE;
  const poleward = latitude < 0 ? latitude - northward : latitude + northward;
  const eastward = eastM / EARTH_RADIUS_M / Math.cos(radians(poleward)) / RADIANS_PER_DEGREE;
  return {
    west: longitude - eastward,
    east: longitude + eastward,
    south: latitude - northward,
    north: latitude + northward,
  };
}

function reachOf(outline: SearchShape): readonly [eastM: number, northM: number] {
  return 'radiusM' in outline ? [outline.radiusM, outline.radiusM] : [outline.widthM / 2, outline.heightM / 2];
}

function neighboursCover(middle: Cell, bounds: Bounds): boolean {
  const { north, east } = cellBoundsOf(neighbourOf(middle, 1, 1));
  const { south, west } = cellBoundsOf(neighbourOf(middle, -1, -1));
  return !(north < bounds.north || south > bounds.south || east < bounds.east || west > bounds.west);
}

/** The grid wraps around in both directions. */
function neighbourOf({ level, column, row }: Cell, east: number, north: number): Cell {
  const moved = (index: number, step: number): number => (step === 0 ? index : (index + step) & (2 ** level - 1));
  return { level, column: moved(column, east), row: moved(row, north) };
}

function meridianDistanceM(from: Position, to: Position): number {
  return EARTH_RADIUS_M * Math.abs(radians(to.latitude) - radians(from.latitude));
}

function radians(degrees: number): number {
  return degrees * RADIANS_PER_DEGREE;
}
