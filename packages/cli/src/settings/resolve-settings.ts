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
  /** Settings given by a redis.conf, which takes precedence over the TOML `file`. */
  readonly redisFile?: ReadonlyMap<string, ConfigEntry>;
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

/** Returns the values that the sources give a setting, in order of precedence. An empty variable counts as unset. */
export function givenValues(
  setting: Setting,
  { flags, redisFlags, environment, redisFile, file }: RawSettingsBySource,
): readonly ResolvedSetting[] {
  const { name, normalize } = setting;
  const from = (source: SettingSource, entry: ConfigEntry | undefined): ResolvedSetting[] =>
    entry === undefined || entry.isPlaceholder === true
      ? []
      : [{ setting, source, text: normalize(entry.text), where: entry.where }];
  const flag = flags.get(name);
  const variable = environmentVariableOf(name);
  return [
    ...from('flag', flag === undefined ? undefined : { text: flag, where: `--${name}` }),
    ...from('flag', redisFlags?.get(name)),
    ...from('environment', { text: environment[variable] ?? '', where: variable }).filter(({ text }) => text !== ''),
    ...from('file', redisFile?.get(name)),
    ...from('file', file.get(name)),
  ];
}

function find(setting: Setting, given: RawSettingsBySource, before: StartOptions): ResolvedSetting {
  const { defaultValue, isCumulative } = setting;
  const values = givenValues(setting, given);
  const [first] = values;
  if (first === undefined) {
    const text = typeof defaultValue === 'object' ? defaultValue.from(before) : defaultValue;
    return { setting, text, source: 'default', where: 'default' };
  }
  if (isCumulative !== true) return first;
  const items = new Set(values.flatMap(({ text }) => text?.match(/[^\s,]+/g) ?? []));
  return { ...first, text: [...items].join(), where: values.map(({ where }) => where).join(' and ') };
}
