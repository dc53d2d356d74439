/** Formats the effective settings as a valid `--config` file, with the source of each value as a comment. */
import { wrapText } from '../command-help.ts';
import { SECRET_PLACEHOLDER } from './config-file.ts';
import type { SettingGroup } from './start-settings.ts';
import { isImplicitDefault, type ResolvedSetting } from './resolve-settings.ts';
import { tomlLine } from './toml-line.ts';

export function formatEffectiveConfig(groups: readonly SettingGroup[], resolved: readonly ResolvedSetting[]): string {
  const parts = groups.map(({ title, settings }) => {
    const lines = settings.map(({ name }) => lineOf(resolved.find(({ setting }) => setting.name === name)));
    const width = Math.max(...lines.map(([value]) => (value.length > WIDEST ? 0 : value.length)));
    return `\n# ${title}\n${lines.map(([value, where]) => `${value.padEnd(width)}  # ${where}\n`).join('')}`;
  });
  return `# Settings of torc start. Order of precedence: flag, environment variable, file, default.\n${parts.join('')}`;
}

/** Formats the unnecessary directives of a redis.conf as comments, grouped by the reason. */
export function formatIgnoredDirectives(reasons: ReadonlyMap<string, string>): string {
  const groups = [...new Set(reasons.values())].map((reason) => {
    const names = [...reasons.keys()].filter((name) => reasons.get(name) === reason);
    return `\n${wrapText(`Ignored: ${names.join(', ')}. Reason: ${reason}.`).replaceAll(/^/gm, '# ')}\n`;
  });
  return groups.join('');
}

export function isHidden({ setting, text = '' }: ResolvedSetting): boolean {
  return setting.isSecret === true && text !== '';
}

/** Lines longer than this are ignored when aligning the comments. */
const WIDEST = 48;

function lineOf(one: ResolvedSetting | undefined): readonly [value: string, where: string] {
  if (one === undefined) return ['', ''];
  const { setting, text, where } = one;
  if (text === undefined) return [`# ${setting.name} = …`, 'not set'];
  if (isHidden(one)) return [`${setting.name} = ${SECRET_PLACEHOLDER}`, `secret, not shown; set by ${where}`];
  return [`${isImplicitDefault(one) ? '# ' : ''}${tomlLine(setting, text)}`, where];
}
