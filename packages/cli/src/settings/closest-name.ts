/** Suggests a correction for a misspelled name: the known name with the smallest edit distance. */
import editDistance from 'damerau-levenshtein';

/** Returns `undefined` if no known name is close enough. */
export function closestName(typed: string, known: readonly string[]): string | undefined {
  const maxDistance = Math.min(3, Math.ceil(typed.length / 3));
  const [best] = known
    // The library's memory grows with the square of the longer name.
    .filter((name) => Math.abs(name.length - typed.length) <= maxDistance)
    .map((name) => ({ name, changes: editDistance(typed, name).steps }))
    .filter(({ changes }) => changes <= maxDistance)
    .sort((a, b) => a.changes - b.changes);
  return best?.name;
}
