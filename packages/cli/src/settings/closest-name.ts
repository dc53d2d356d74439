/** Suggests a correction for a misspelled name: the known name with the smallest edit distance. */
import editDistance from 'damerau-levenshtein';

/** Returns `undefined` if no known name is close enough. */
export function closestName(typed: string, known: readonly string[]): string | undefined {
  const maxDistance = Math.min(3, Math.ceil(typed.length / 3));
  const [best] = known
    // Skip names whose length rules them out, because the edit distance needs memory quadratic in the length.
    .filter((name) => Math.abs(name.length - typed.length) <= maxDistance)
    .map((name) => ({ name, changes: editDistance(typed, name).steps }))
    .filter(({ changes }) => changes <= maxDistance)
    .sort((a, b) => a.changes - b.changes);
  return best?.name;
}
