/** File names that end in a number. It is zero-padded, so that name order is number order. */
const DIGITS = 10;
const NUMBER = /^\d{10}$/;

export function numberedName(prefix: string, number: number): string {
  return prefix + String(number).padStart(DIGITS, '0');
}

/** Returns the positive numbers of the `numberedName`s with this prefix, in ascending order. */
export function parseNumberedNames(prefix: string, names: readonly string[]): number[] {
  return names
    .filter((name) => name.startsWith(prefix) && NUMBER.test(name.slice(prefix.length)))
    .map((name) => Number(name.slice(prefix.length)))
    .filter((number) => number >= 1)
    .sort((a, b) => a - b);
}
