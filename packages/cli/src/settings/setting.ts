/**
 * Defines a setting of `torc start`. A setting has one name and three sources: the flag `--max-connections 500`, the
 * variable `TORC_MAX_CONNECTIONS=500`, and the file entry `max-connections = 500`. All three yield the same text, which
 * one function parses.
 */
import type { LogFormat, LOG_LEVELS } from '@torc/server/log/logger';
import type { ServeOptions } from '@torc/server/server';
import type { OperatorPinnedShardingLayouts } from '@torc/server/settings/database-list';
import type { PeerSettings } from '@torc/server/join/peer-network';
import type { EngineOptions } from '@torc/storage/options';
import { InvalidArgumentError } from 'commander';
import {
  parseDuration,
  parseFraction,
  parseSize,
  parseInteger,
  rethrowAsArgumentError,
  sizeText,
} from '../flags/flag-values.ts';

import type { RingFormationSettings } from './ring-formation.ts';

/** The options that the command handles itself, outside the server. */
export interface ProcessOptions {
  readonly daemonizes: boolean;
  readonly pidFile: string | undefined;
  readonly logFile: string | undefined;
  readonly ignoresRedisFiles: boolean;
}

/** The part of the server's options that a setting produces. Engine options are merged field by field. */
export type StartOptions = Partial<
  Omit<
    ServeOptions & PeerSettings,
    | 'engine'
    | 'version'
    | 'logger'
    | 'logOutput'
    | 'peering'
    | 'address'
    | 'seed'
    | 'isSoleFounder'
    | 'role'
    | 'hasGrowthLabel'
    | 'foundClusterId'
  >
> & {
  readonly engine?: Partial<EngineOptions>;
  readonly logLevel?: (typeof LOG_LEVELS)[number];
  readonly logFormat?: LogFormat;
  readonly policyFile?: string;
  readonly mayShard?: readonly number[];
} & Partial<ProcessOptions> &
  RingFormationSettings &
  OperatorPinnedShardingLayouts;

/**
 * A setting's default: a string as it would be given on the command line, `undefined` for none, or an object that
 * computes the default from other settings.
 */
type SettingDefault = string | undefined | { readonly description: string; from(options: StartOptions): string };

export interface Setting {
  readonly name: string;
  /** The name of the flag's argument, or `undefined` for a boolean flag. */
  readonly valueName: string | undefined;
  readonly about: string;
  readonly defaultValue: SettingDefault;
  /**
   * The TOML type, other than a string, in which a configuration file may give this setting. `switch` means a boolean.
   */
  readonly tomlType: 'number' | 'switch' | 'list' | 'none';
  readonly choices?: readonly string[];
  /** Marks a secret, such as a password. It is never printed. `read` must not throw, because errors quote the value. */
  readonly isSecret?: boolean;
  /**
   * Marks a setting for which giving the default differs from omitting it. If it is omitted, its options stay unset,
   * and `--print-config` shows it as a comment.
   */
  readonly hasImplicitDefault?: boolean;
  /** Marks a list of restrictions. The values of all sources and of repeated flags add up, so that none is dropped. */
  readonly isCumulative?: boolean;
  /** Normalizes the user's input to the form that `read` accepts. */
  readonly normalize: (typed: string) => string;
  /** Parses the value. Throws an `InvalidArgumentError` that describes the valid values. */
  readonly read: (text: string) => StartOptions;
}

/**
 * Strips accidental wrapping from a value: spaces, a Windows carriage return, and the quotes that tools such as `docker
 * run --env-file` pass through.
 */
export function trimAndUnquote(text: string): string {
  const trimmed = text.trim();
  return (/^(["'])(.*)\1$/s.exec(trimmed)?.[2] ?? trimmed).trim();
}

/** Maps a parsed value to server options: a function, or the name of the option that takes the value unchanged. */
type Into<T> = ((value: T) => StartOptions) | OptionName<T>;
type OptionName<T> = {
  [Name in keyof StartOptions]-?: [T] extends [StartOptions[Name]] ? Name : never;
}[keyof StartOptions];

function optionsFor<T>(into: Into<T>, value: T): StartOptions {
  return typeof into === 'function' ? into(value) : { [into]: value };
}

/** Stores the value unchanged in the engine option `name`. */
export function mapSettingToStorageEngineOption<Name extends keyof EngineOptions>(
  name: Name,
): (value: EngineOptions[Name]) => StartOptions {
  return (value) => ({ engine: { [name]: value } });
}

type Bounds = readonly [least: number, most: number];
type Numeric = (
  name: string,
  about: string,
  defaultValue: number | SettingDefault,
  bounds: Bounds,
  into: Into<number>,
) => Setting;

function numeric(
  valueName: string,
  parse: (text: string, ...bounds: Bounds) => number,
  show: (n: number) => string,
): Numeric {
  return (name, about, given, bounds, into) => {
    const read = (text: string): StartOptions => optionsFor(into, parse(text, ...bounds));
    const defaultValue = typeof given === 'number' ? show(given) : given;
    return { name, valueName, about, defaultValue, tomlType: 'number', normalize: trimAndUnquote, read };
  };
}

export const integerSetting: Numeric = numeric('number', parseInteger, String);
/** A byte count, or a number with a unit. */
export const sizeSetting: Numeric = numeric('size', parseSize, sizeText);
export const fractionSetting: Numeric = numeric('share', parseFraction, String);

/** A time with a unit, parsed to milliseconds. */
export function durationSetting(name: string, about: string, defaultValue: string, into: Into<number>): Setting {
  return {
    name,
    valueName: 'time',
    about,
    defaultValue,
    tomlType: 'number',
    normalize: trimAndUnquote,
    read: (text) => optionsFor(into, parseDuration(text)),
  };
}

/** Like `durationSetting`, but also accepts `off`, which yields `offMs`. */
export function durationOrOffSetting(
  name: string,
  about: string,
  defaultValue: string,
  offMs: number,
  into: Into<number>,
): Setting {
  return {
    ...durationSetting(name, about, defaultValue, into),
    read: (text) => optionsFor(into, text.toLowerCase() === 'off' ? offMs : parseDuration(text)),
  };
}

export function choiceSetting<const Name extends string>(
  name: string,
  about: string,
  defaultValue: Name,
  choices: readonly Name[],
  into: Into<Name>,
): Setting {
  const read = (text: string): StartOptions => {
    const chosen = choices.find((one) => one === text);
    if (chosen === undefined) throw new InvalidArgumentError(`Allowed choices are ${choices.join(', ')}.`);
    return optionsFor(into, chosen);
  };
  const normalize = (typed: string): string => trimAndUnquote(typed).toLowerCase();
  return {
    name,
    valueName: name.split('-').at(-1) ?? name,
    about,
    defaultValue,
    tomlType: 'none',
    choices,
    normalize,
    read,
  };
}

/** A free-text setting without a default. `valueName` names its argument in `--help`. */
export function textSetting(name: string, valueName: string, about: string, into: Into<string>): Setting {
  const read = (given: string): StartOptions => {
    if (given === '') throw new InvalidArgumentError('the value must not be empty.');
    // Catches unescaped Windows paths: in TOML, "C:\torc" contains a tab and must be written "C:\\torc".
    if (/\p{Cc}/u.test(given))
      throw new InvalidArgumentError('the value contains a control character; in a TOML file, write \\ as \\\\.');
    return rethrowAsArgumentError(() => optionsFor(into, given));
  };
  return { name, valueName, about, defaultValue: undefined, tomlType: 'none', normalize: trimAndUnquote, read };
}

/** A free-text setting without a default. As in Redis, an empty value turns it off: `--logfile ""`. */
export function optionalTextSetting(name: string, valueName: string, about: string, into: Into<string>): Setting {
  const setting = textSetting(name, valueName, about, into);
  return { ...setting, read: (text) => (text === '' ? {} : setting.read(text)) };
}

/** Spaces and quotes are part of a secret; only trailing line breaks are stripped. */
export function secretSetting(name: string, about: string, into: Into<string>): Setting {
  const normalize = (typed: string): string => typed.replace(/[\r\n]+$/, '');
  const read = (given: string): StartOptions => (given === '' ? {} : optionsFor(into, given));
  return {
    name,
    valueName: 'secret',
    about,
    defaultValue: undefined,
    tomlType: 'none',
    isSecret: true,
    normalize,
    read,
  };
}

/** A comma-separated list. A file may also give it as an array. */
export function listSetting(name: string, about: string, into: Into<string>): Setting {
  return { ...textSetting(name, 'list', about, into), tomlType: 'list' };
}

export function withImplicitDefault(setting: Setting): Setting {
  return { ...setting, hasImplicitDefault: true };
}

const SWITCHES: Readonly<Record<string, string>> = {
  yes: 'true',
  on: 'true',
  1: 'true',
  no: 'false',
  off: 'false',
  0: 'false',
};

/** A boolean setting that defaults to false. */
export function booleanSetting(name: string, about: string, into: Into<boolean>): Setting {
  const read = (given: string): StartOptions => {
    if (given !== 'true' && given !== 'false') throw new InvalidArgumentError('expected true or false.');
    return optionsFor(into, given === 'true');
  };
  const normalize = (typed: string): string => {
    const said = trimAndUnquote(typed).toLowerCase();
    return SWITCHES[said] ?? said;
  };
  return { name, valueName: undefined, about, defaultValue: 'false', tomlType: 'switch', normalize, read };
}

/** Returns a setting's environment variable: `max-connections` becomes `TORC_MAX_CONNECTIONS`. */
export function environmentVariableOf(name: string): string {
  return `TORC_${name.toUpperCase().replaceAll('-', '_')}`;
}

export function mergeStartOptions(options: StartOptions, part: StartOptions): StartOptions {
  return { ...options, ...part, engine: { ...options.engine, ...part.engine } };
}
