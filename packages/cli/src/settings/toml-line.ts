/** Formats a setting as a line of a `--config` file. */
import type { Setting } from './setting.ts';
import { tomlLibrary } from './toml-library.ts';

/** Returns the TOML line for a setting. `text` is the value as it would be written on the command line. */
export function tomlLine({ name, tomlType }: Setting, text: string): string {
  const isBare =
    (tomlType === 'switch' && /^(true|false)$/.test(text)) ||
    (tomlType === 'number' && /^(0|[1-9]\d*)(\.\d+)?$/.test(text));
  return `${name} = ${isBare ? text : quoted(text)}`;
}

function quoted(text: string): string {
  return tomlLibrary().stringify({ v: text }).trim().slice('v = '.length);
}
