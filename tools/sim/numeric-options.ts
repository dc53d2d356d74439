/** Parses numeric command-line options. */
import process from 'node:process';

/** Parses an integer of at least `min`, or exits with an error message. */
export function parseIntegerOption(
  name: string,
  given: string | undefined,
  otherwise: number,
  min: number = 0,
): number {
  const value = given === undefined ? otherwise : Number(given);
  if (Number.isInteger(value) && value >= min) return value;
  process.stderr.write(`--${name} takes an integer of at least ${min}, not ${given}\n`);
  process.exit(2);
}

/** Parses a positive number of minutes, which may be fractional. */
export function parseMinutesOption(given: string | undefined, otherwise: number): number {
  const value = given === undefined ? otherwise : Number(given);
  if (Number.isFinite(value) && value > 0) return value;
  process.stderr.write(`--minutes takes a number above 0, not ${given}\n`);
  process.exit(2);
}

/** Returns a random seed. Callers must print it, so that the run can be repeated. */
export function freshSeed(): number {
  return Math.floor(Math.random() * 2 ** 31);
}
