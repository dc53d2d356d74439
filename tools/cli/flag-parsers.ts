/** Parsers for the values of flags. They are strict, so that a typo cannot silently run something else. */
import { resolve } from 'node:path';
import { InvalidArgumentError } from 'commander';

/** Throws `InvalidArgumentError` if the text is invalid. */
export type Parser<T> = (text: string) => T;

export const anyText: Parser<string> = (text) => text;

export const absolutePath: Parser<string> = (text) => resolve(text);

export function decimal(min: number, max: number): Parser<number> {
  return numberWhere(`a number from ${min} to ${max}`, (value) => value >= min && value <= max);
}

export function integer(min: number, max: number = Infinity): Parser<number> {
  const expected = max === Infinity ? `an integer of at least ${min}` : `an integer from ${min} to ${max}`;
  return numberWhere(expected, (value) => Number.isInteger(value) && value >= min && value <= max);
}

export const positiveNumber: Parser<number> = numberWhere('a number above 0', (value) => value > 0);

export function oneOf<const T extends string | number>(choices: readonly T[]): Parser<T> {
  return (text) => {
    const found = choices.find((choice) => String(choice) === text);
    if (found === undefined) throw new InvalidArgumentError(`The choices are ${choices.join(', ')}.`);
    return found;
  };
}

/** Parses a comma-separated list. */
export function listOf<T>(parseItem: Parser<T>): Parser<readonly T[]> {
  return (text) => text.split(',').map((item) => parseItem(item.trim()));
}

/** Parses a comma-separated list of choices. The result has the order of `choices`, and no duplicates. */
export function subsetOf<const T extends string>(choices: readonly T[]): Parser<readonly T[]> {
  return (text) => {
    const chosen = listOf(oneOf(choices))(text);
    return choices.filter((choice) => chosen.includes(choice));
  };
}

function numberWhere(expected: string, isValid: (value: number) => boolean): Parser<number> {
  return (text) => {
    const value = Number(text);
    if (text.trim() !== '' && Number.isFinite(value) && isValid(value)) return value;
    throw new InvalidArgumentError(`Expected ${expected}.`);
  };
}
