/**
 * Finds repeated flags, of which Commander silently keeps the last.
 *
 * Lists are not joined, because that would change the meaning of released command lines. A ring's id is a hash of its
 * lists, so a member with a new disk would no longer find its ring, and a restore would overwrite more databases.
 */
import { type Command, Option } from 'commander';

/** A flag whose parser adds each value to the earlier ones. */
export class CumulativeOption extends Option {}

/** The values of these flags may contain a password. */
const SECRET_VALUE = /<(secret|url)>/;

/** Call before `command` parses its arguments. The result lists the flags that have lost a value. */
export function watchRepeatedFlags(command: Command): () => { flag: string; warning: string }[] {
  const options = command.options.filter((option) => !(option instanceof CumulativeOption));
  const given = options.map((option) => {
    const values: string[] = [];
    command.on(`option:${option.name()}`, (value?: string | null) => values.push(value ?? ''));
    return { option, values };
  });
  return () =>
    given.flatMap(({ option, values }) => {
      const flag = `--${option.name()}`;
      const warning = repetitionWarning(flag, values, SECRET_VALUE.test(option.flags));
      return warning === undefined ? [] : { flag, warning };
    });
}

/** Returns a warning unless all values are equal. */
export function repetitionWarning(subject: string, values: readonly string[], isSecret: boolean): string | undefined {
  const used = values.at(-1);
  const ignored = [...new Set(values)].filter((value) => value !== used).map((value) => JSON.stringify(value));
  if (ignored.length === 0) return undefined;
  const detail = isSecret ? '' : ` (${JSON.stringify(used)}, not ${ignored.join(' or ')})`;
  return `${subject} is repeated, and only the last value is used${detail}: give it once, with all items if it takes a list`;
}
