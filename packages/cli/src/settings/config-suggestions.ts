/**
 * Suggests a correction for a configuration line that is not valid TOML. Common mistakes come from other formats:
 * unquoted values, `port: 7379`, `port 7379`, and typographic quotes.
 */
import { fallbackOn } from '@torc/base/errors';
import { InvalidArgumentError } from 'commander';
import { closestName } from './closest-name.ts';
import type { Setting } from './setting.ts';
import { tomlLine } from './toml-line.ts';

const USUAL = 'a line has the form port = 7379 or memory = "2gb"; torc start --print-config prints a valid file';

/** These quotes are written as escapes. Literal ones would make V8 store the bundled file at two bytes a character. */
const TYPOGRAPHIC_QUOTES = /[\u201c\u201d\u201e\u00ab\u00bb]/g;

/** Maps names from redis.conf to the corresponding Torc settings. */
const REDIS_NAMES: Readonly<Record<string, string>> = {
  maxclients: 'max-connections',
  dir: 'data',
  loglevel: 'log-level',
  'proto-max-bulk-len': 'max-value-bytes',
};

/** Guesses the intended setting from an environment variable name, a camelCase name, a Redis name or a misspelling. */
export function guessSettingName(typed: string, settings: readonly Setting[]): string | undefined {
  const name = typed
    .replaceAll(/([a-z])([A-Z])/g, '$1-$2')
    .toLowerCase()
    .replaceAll('_', '-')
    .replace(/^torc-/, '');
  const known = settings.map((setting) => setting.name);
  return REDIS_NAMES[name] ?? closestName(name, known);
}

/** Returns advice for the line, or `undefined` if the line is valid on its own. */
export function suggestLineFix(whole: string, settings: readonly Setting[]): string | undefined {
  const line = whole.trim().replace(FOR_A_SHELL, '');
  const form = formOf(whole.trim(), line);
  const { name = '', value = '' } = LINE.exec(line)?.groups ?? {};
  const meant = settings.find((setting) => setting.name === guessSettingName(name, settings));
  const bare = value.replace(/\s+#.*$/, '').replace(/[;,]\s*$/, '');
  const text = meant?.normalize(bare.replaceAll(TYPOGRAPHIC_QUOTES, '"').replace(/^"(?=[^"]*$)/, '')) ?? '';
  const isValid = fallbackOn([InvalidArgumentError], false, () => meant?.read(text) !== undefined);
  if (meant === undefined || !isValid) return `${form}${USUAL}`;
  if (meant.isSecret === true) return `${form}write ${meant.name} = "…", with the secret in the quotes`;
  const remedy = tomlLine(meant, meant.tomlType === 'number' ? text.replace(/^0+(?=\d)/, '') : text);
  if (remedy.replaceAll(' ', '') === whole.replaceAll(/[ \t]/g, '')) return undefined;
  return `${form}write ${remedy}`;
}

const LINE = /^["']?(?<name>[\w-]+)["']?(?<between>\s*[=:]\s*|\s+)(?<value>.*)$/;

/** Prefixes that set an environment variable in Unix shells, Windows shells and Dockerfiles. */
const FOR_A_SHELL = /^(?:(?:export|setx?|setenv|declare -x|ENV)\s+|\$env:)(?=["']?TORC_)/i;

/** Unicode spaces that get pasted from word processors and web pages, and look like ordinary spaces. */
const ODD_SPACE = /[\u00A0\u2000-\u200B\u202F\u2060\u3000]/;

/**
 * Describes the non-TOML syntax that a configuration line appears to use. `typed` is the full line, and `line` is the
 * same without a shell prefix such as `export`.
 */
function formOf(typed: string, line: string): string {
  if (typed !== line) return 'this is shell syntax, but the file must be TOML: ';
  const { between = '' } = LINE.exec(line)?.groups ?? {};
  if (ODD_SPACE.test(line)) return 'the line contains a Unicode space that TOML does not allow: ';
  if (line.startsWith('{')) return 'this is JSON, but the file must be TOML: ';
  if (line.startsWith(';') || line.startsWith('//')) return 'a comment begins with #: ';
  if (line === '---' || between.includes(':')) return 'this is YAML, but the file must be TOML: ';
  return between !== '' && !between.includes('=') ? 'this is redis.conf syntax, but the file must be TOML: ' : '';
}
