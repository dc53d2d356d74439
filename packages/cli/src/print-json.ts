/** Prints the `--json` output of commands. `docs/reference/json.md` is generated from the types of the arguments. */
import process from 'node:process';

/** Prints indented JSON, with byte arrays as hexadecimal, maps as objects, and errors as their messages. */
export function printJson(report: unknown): void {
  process.stdout.write(`${JSON.stringify(report, replace, 2)}\n`);
}

/** Formats one line of an output that is a stream. */
export function jsonLine(record: unknown): string {
  return `${JSON.stringify(record)}\n`;
}

function replace(_: string, value: unknown): unknown {
  if (value instanceof Uint8Array) return Buffer.from(value).toString('hex');
  if (value instanceof Map) return Object.fromEntries(value);
  if (value instanceof Error) return value.message;
  return value;
}
