/** Suggests a correction for a misspelled name: the known name with the smallest edit distance. */

/** Returns `undefined` if no known name is close enough. */
export function closestName(typed: string, known: readonly string[]): string | undefined {
  const maxDistance = Math.min(3, Math.ceil(typed.length / 3));
  const [best] = known
    .map((name) => ({ name, changes: changesBetween(typed, name) }))
    .filter(({ changes }) => changes <= maxDistance)
    .sort((a, b) => a.changes - b.changes);
  return best?.name;
}

/** Edit distance, counting insertions, deletions, substitutions and adjacent swaps (optimal string alignment). */
function changesBetween(from: string, to: string): number {
  const rows = [Array.from({ length: to.length + 1 }, (_, at) => at)];
  const cell = (row: number, column: number): number => rows[row]?.[column] ?? 0;
  for (let i = 1; i <= from.length; i += 1) {
    rows.push([i]);
    for (let j = 1; j <= to.length; j += 1) {
      const isSame = from[i - 1] === to[j - 1];
      let distance = Math.min(cell(i - 1, j) + 1, cell(i, j - 1) + 1, cell(i - 1, j - 1) + (isSame ? 0 : 1));
      const isSwap = i > 1 && j > 1 && from[i - 1] === to[j - 2] && from[i - 2] === to[j - 1];
      if (isSwap) distance = Math.min(distance, cell(i - 2, j - 2) + 1);
      rows[i]?.push(distance);
    }
  }
  return cell(from.length, to.length);
}
