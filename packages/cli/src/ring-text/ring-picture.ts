/**
 * Draws the ring as a circle of letters, clockwise from the top. Each member has a letter, and each point shows the
 * leader of the partition at that position. Lower case means that the leader is down, and a dot that none is known.
 */
import type { ReportedRingStatus } from '@torc/server/health/cluster-view';

/** Radius of the circle in characters. A character is about twice as high as it is wide. */
const RADIUS_ROWS = 9;
const RADIUS_COLUMNS = 20;
const POINTS = 64;
const LETTERS = 'ABCDEFGHIJKLMNOPQRSTUVWXYZ';

/** Maps each member's numeric id to its letter in the picture. Members after the 26th get `?`. */
export function legendLettersByMemberId({ members }: ReportedRingStatus): ReadonlyMap<number, string> {
  return new Map(members.map(({ actor }, at) => [actor, LETTERS[at] ?? '?']));
}

/** Returns the lines of the picture, without trailing spaces. `within` is printed in the centre. */
export function drawRing(ring: ReportedRingStatus, leaders: readonly number[], within: readonly string[]): string[] {
  const grid = Array.from({ length: RADIUS_ROWS * 2 + 1 }, () => Array<string>(RADIUS_COLUMNS * 2 + 1).fill(' '));
  const letters = legendLettersByMemberId(ring);
  const down = new Set(ring.members.filter(({ isUp }) => !isUp).map(({ actor }) => actor));
  for (let point = 0; point < POINTS; point += 1) {
    const angle = (point / POINTS) * 2 * Math.PI;
    const row = RADIUS_ROWS - Math.round(Math.cos(angle) * RADIUS_ROWS);
    const column = RADIUS_COLUMNS + Math.round(Math.sin(angle) * RADIUS_COLUMNS);
    const leader = leaders[Math.floor((point * leaders.length) / POINTS)] ?? 0;
    const letter = leader === 0 ? '.' : (letters.get(leader) ?? '?');
    (grid[row] as string[])[column] = down.has(leader) ? letter.toLowerCase() : letter;
  }
  const top = RADIUS_ROWS - Math.floor(within.length / 2);
  for (const [at, line] of within.entries()) {
    const left = RADIUS_COLUMNS - Math.floor(line.length / 2);
    grid[top + at]?.splice(left, line.length, ...line.split(''));
  }
  return grid.map((row) => row.join('').trimEnd());
}
