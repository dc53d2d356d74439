/**
 * Reads the file of `torc start --config`: TOML with one line per setting, named like the flag. Unknown names and
 * values of the wrong type are reported with their line numbers; nothing is silently ignored.
 */
import type { TomlValue } from 'smol-toml';
import { suggestLineFix, guessSettingName } from './config-suggestions.ts';
import { readConfigText, REPLACEMENT_CHARACTER } from './config-text.ts';
import { SettingsError } from './settings-error.ts';
import { type Setting, trimAndUnquote } from './setting.ts';
import { tomlLibrary } from './toml-library.ts';

/** One setting from a file, converted to the text form that its flag accepts. */
export interface ConfigEntry {
  readonly text: string;
  /** The location for error messages, such as `torc.toml, line 3`. */
  readonly where: string;
  /** The file has `SECRET_PLACEHOLDER` instead of a value, so another source must provide one. */
  readonly isPlaceholder?: boolean;
}

/**
 * `--print-config` prints this in place of a secret. If it omitted the line, the file would describe a more open
 * server. The placeholder is not a string, so that no release can mistake it for a password.
 */
export const SECRET_PLACEHOLDER = '{ hidden = true }';

/** `typed` is the value of `--config` or `TORC_CONFIG`. An empty value means that there is no file. */
export function readConfigFile(
  typed: string | undefined,
  settings: readonly Setting[],
): ReadonlyMap<string, ConfigEntry> {
  const path = trimAndUnquote(typed ?? '');
  return path === '' ? new Map() : parseConfigEntries(readConfigText(path), path, settings);
}

/** Throws a `SettingsError` that lists every problem in the text. */
export function parseConfigEntries(
  text: string,
  path: string,
  settings: readonly Setting[],
): ReadonlyMap<string, ConfigEntry> {
  const entries = new Map<string, ConfigEntry>();
  const problems: string[] = [];
  for (const [name, value] of Object.entries(parsed(text, path, settings))) {
    const where = `${path}, line ${lineOf(text, name)}`;
    const setting = settings.find((one) => one.name === name);
    if (setting === undefined) {
      problems.push(`${where}: ${unknownName(name, value, settings)}`);
      continue;
    }
    const given = asFlagText(setting, value);
    if (setting.isSecret === true && typeof value === 'object' && 'hidden' in value)
      entries.set(name, { text: '', where, isPlaceholder: true });
    else if (given === undefined) problems.push(`${where}: ${name} must be ${kindsOf(setting)}`);
    else if (given.includes(REPLACEMENT_CHARACTER))
      problems.push(`${where}: ${name} contains invalid UTF-8: save the file as UTF-8`);
    else entries.set(name, { text: given, where });
  }
  if (problems.length > 0) throw new SettingsError(problems);
  return entries;
}

function parsed(text: string, path: string, settings: readonly Setting[]): Readonly<Record<string, TomlValue>> {
  const { parse, TomlError } = tomlLibrary();
  try {
    return parse(text);
  } catch (error) {
    if (!(error instanceof TomlError)) throw error;
    const [what = ''] = error.message.split('\n');
    const fix = suggestLineFix(text.split('\n')[error.line - 1] ?? '', settings);
    const isRedisConf = path.endsWith('.conf') && fix?.includes('redis.conf') === true;
    const remedy = isRedisConf ? `give a redis.conf without --config: torc start ${path}` : fix;
    const why = what.replace(/^Invalid TOML document: /, 'invalid TOML: ');
    throw new SettingsError([`${path}, line ${error.line}: ${why}${remedy === undefined ? '' : `; ${remedy}`}`]);
  }
}

/** The TOML parser reports no positions, so find the first line that starts with the name as a key or table. */
function lineOf(text: string, name: string): number {
  const isIt = (line: string): boolean => {
    const begun = line.replace(/^[\s["']+/, '');
    return begun.startsWith(name) && !/^[\w-]/.test(begun.slice(name.length));
  };
  return text.split('\n').findIndex(isIt) + 1;
}

function unknownName(name: string, value: TomlValue, settings: readonly Setting[]): string {
  const isTable = typeof value === 'object' && !Array.isArray(value) && !(value instanceof Date);
  if (isTable) return `${name} is a table: settings belong at the top level`;
  const meant = guessSettingName(name, settings);
  const next = meant === undefined ? 'torc start --help lists all settings' : `did you mean ${meant}?`;
  return `unknown setting ${name}; ${next}`;
}

function asFlagText({ tomlType }: Setting, value: TomlValue): string | undefined {
  if (typeof value === 'string') return value;
  if (typeof value === 'number') return tomlType === 'number' || tomlType === 'switch' ? String(value) : undefined;
  if (typeof value === 'boolean') return tomlType === 'switch' ? String(value) : undefined;
  if (tomlType !== 'list' || !Array.isArray(value) || !value.every((item) => typeof item === 'string'))
    return undefined;
  return value.join(',');
}

function kindsOf({ tomlType }: Setting): string {
  if (tomlType === 'switch') return 'true or false';
  if (tomlType === 'number') return 'a number, or a string in the syntax of the flag';
  return tomlType === 'list' ? 'a string, or an array of strings' : 'a string, in quotes';
}
