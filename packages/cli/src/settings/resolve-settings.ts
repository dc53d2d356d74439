/** Resolves each setting from its sources, in order of precedence: flag, environment, file, default. */
import { InvalidArgumentError } from 'commander';
import type { ConfigEntry } from './config-file.ts';
import { SettingsError } from './settings-error.ts';
import { environmentVariableOf, mergeStartOptions, type Setting, type StartOptions } from './setting.ts';

export type SettingSource = 'flag' | 'environment' | 'file' | 'ring' | 'redis' | 'default';

/** The effective value of a setting, and its source. */
export interface ResolvedSetting {
  readonly setting: Setting;
  /** The value in flag syntax, or `undefined` if it is not set. */
  readonly text: string | undefined;
  readonly source: SettingSource;
  /** The source as shown in messages: `--port`, `TORC_PORT` or `torc.toml, line 3`. */
  readonly where: string;
}

export interface RawSettingsBySource {
  readonly flags: ReadonlyMap<string, string>;
  /** Settings given by flags of redis-server, such as `--dir` for `data`. Torc's own flags take precedence. */
  readonly redisFlags?: ReadonlyMap<string, ConfigEntry>;
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly file: ReadonlyMap<string, ConfigEntry>;
}

export interface ResolvedSettings {
  readonly resolved: readonly ResolvedSetting[];
  readonly options: StartOptions;
}

/** Throws a `SettingsError` that lists every invalid value. */
export function resolveSettings(settings: readonly Setting[], given: RawSettingsBySource): ResolvedSettings {
  const problems: string[] = [];
  const resolved: ResolvedSetting[] = [];
  let options: StartOptions = { engine: {} };
  for (const setting of settings) {
    const found = find(setting, given, options);
    resolved.push(found);
    if (found.text === undefined || isImplicitDefault(found)) continue;
    try {
      options = mergeStartOptions(options, setting.read(found.text));
    } catch (error) {
      if (!(error instanceof InvalidArgumentError)) throw error;
      problems.push(
        `${found.where}: invalid value ${JSON.stringify(found.text)} for ${setting.name}: ${error.message}`,
      );
    }
  }
  if (problems.length > 0) throw new SettingsError(problems);
  return { resolved, options };
}

export function isImplicitDefault({ setting, source }: ResolvedSetting): boolean {
  return source === 'default' && setting.hasImplicitDefault === true;
}

export function sourceOf({ resolved }: ResolvedSettings, name: string): SettingSource | undefined {
  return resolved.find(({ setting }) => setting.name === name)?.source;
}

/**
 * Returns a setting's value from the first source that has one: flag, environment, file, default. An empty environment
 * variable counts as unset.
 */
function find(
  setting: Setting,
  { flags, redisFlags, environment, file }: RawSettingsBySource,
  before: StartOptions,
): ResolvedSetting {
  const { name, defaultValue } = setting;
  const flag = flags.get(name);
  if (flag !== undefined) return { setting, text: setting.normalize(flag), source: 'flag', where: `--${name}` };
  const alias = redisFlags?.get(name);
  if (alias !== undefined) return { setting, text: setting.normalize(alias.text), source: 'flag', where: alias.where };
  const variable = setting.normalize(environment[environmentVariableOf(name)] ?? '');
  if (variable !== '') return { setting, text: variable, source: 'environment', where: environmentVariableOf(name) };
  const entry = file.get(name);
  if (entry !== undefined && entry.isPlaceholder !== true)
    return { setting, source: 'file', text: setting.normalize(entry.text), where: entry.where };
  const text = typeof defaultValue === 'object' ? defaultValue.from(before) : defaultValue;
  return { setting, text, source: 'default', where: 'default' };
}
