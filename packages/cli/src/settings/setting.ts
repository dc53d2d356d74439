/**
 * Defines a setting of `torc start`. A setting has one name and three sources: the flag `--max-connections 500`, the
 * variable `TORC_MAX_CONNECTIONS=500`, and the file entry `max-connections = 500`. All three yield the same text, which
 * one function parses.
 */
import type { LogFormat, LOG_LEVELS } from '@torc/server/log/logger';
import type { ServeOptions } from '@torc/server/server';
import type { LayoutPins } from '@torc/server/join/database-list';
import type { Peering } from '@torc/server/join/peering';
import type { EngineOptions } from '@torc/storage/options';
import { InvalidArgumentError } from 'commander';
import { parseDuration, parseShare, parseSize, parseWhole, sizeText } from '../flags/flag-values.ts';

import type { FormingSettings } from './forming.ts';

/** The part of the server's options that a setting produces. Engine options are merged field by field. */
export type StartOptions = Partial<
  Omit<
    ServeOptions & Peering,
    | 'engine'
    | 'version'
    | 'logger'
    | 'logOutput'
    | 'peering'
    | 'address'
    | 'seed'
    | 'foundsAlone'
    | 'shardsOnGrowth'
    | 'foundClusterId'
  >
> & {
  readonly engine?: Partial<EngineOptions>;
  readonly logLevel?: (typeof LOG_LEVELS)[number];
  readonly logFormat?: LogFormat;
  readonly policyFile?: string;
} & FormingSettings &
  LayoutPins;

/**
 * A setting's default: a string as it would be given on the command line, `undefined` for none, or an object that
 * computes the default from other settings.
 */
type Usual = string | undefined | { readonly says: string; from(options: StartOptions): string };

export interface Setting {
  readonly name: string;
  /** The name of the flag's argument, or `undefined` for a boolean flag. */
  readonly takes: string | undefined;
  readonly about: string;
  readonly usual: Usual;
  /**
   * The TOML type, other than a string, in which a configuration file may give this setting. `switch` means a boolean.
   */
  readonly native: 'number' | 'switch' | 'list' | 'none';
  readonly choices?: readonly string[];
  /** Marks a secret, such as a password. Its value is never printed, and may not be given on the command line. */
  readonly isSecret?: boolean;
  /** Normalizes the user's input to the form that `read` accepts. */
  readonly clean: (typed: string) => string;
  /** Parses the value. Throws an `InvalidArgumentError` that describes the valid values. */
  readonly read: (text: string) => StartOptions;
}

/**
 * Strips accidental wrapping from a value: spaces, a Windows carriage return, and the quotes that tools such as `docker
 * run --env-file` pass through.
 */
export function plain(text: string): string {
  const trimmed = text.trim();
  return (/^(["'])(.*)\1$/s.exec(trimmed)?.[2] ?? trimmed).trim();
}

/** Maps a parsed value to server options. */
type Into<T> = (value: T) => StartOptions;

/** Returns a function that maps a setting's parsed value, unchanged, to the server option `name`. */
export function option<Name extends keyof StartOptions>(name: Name): Into<NonNullable<StartOptions[Name]>> {
  return (value) => ({ [name]: value });
}

/** Stores the value unchanged in the engine option `name`. */
export function engine<Name extends keyof EngineOptions>(name: Name): Into<EngineOptions[Name]> {
  return (value) => ({ engine: { [name]: value } });
}

type Bounds = readonly [least: number, most: number];
type Numeric = (name: string, about: string, usual: number | Usual, bounds: Bounds, into: Into<number>) => Setting;

function numeric(
  takes: string,
  parse: (text: string, ...bounds: Bounds) => number,
  show: (n: number) => string,
): Numeric {
  return (name, about, given, bounds, into) => {
    const read = (text: string): StartOptions => into(parse(text, ...bounds));
    const usual = typeof given === 'number' ? show(given) : given;
    return { name, takes, about, usual, native: 'number', clean: plain, read };
  };
}

export const whole: Numeric = numeric('number', parseWhole, String);
/** A byte count, or a number with a unit. */
export const size: Numeric = numeric('size', parseSize, sizeText);
export const share: Numeric = numeric('share', parseShare, String);

/** A time with a unit, parsed to milliseconds. */
export function duration(name: string, about: string, usual: string, into: Into<number>): Setting {
  return {
    name,
    takes: 'time',
    about,
    usual,
    native: 'number',
    clean: plain,
    read: (text) => into(parseDuration(text)),
  };
}

/** Like `duration`, but also accepts `off`, which yields `offMs`. */
export function durationOrOff(name: string, about: string, usual: string, offMs: number, into: Into<number>): Setting {
  return {
    ...duration(name, about, usual, into),
    read: (text) => into(text.toLowerCase() === 'off' ? offMs : parseDuration(text)),
  };
}

export function choice<const Name extends string>(
  name: string,
  about: string,
  usual: Name,
  choices: readonly Name[],
  into: Into<Name>,
): Setting {
  const read = (text: string): StartOptions => {
    const chosen = choices.find((one) => one === text);
    if (chosen === undefined) throw new InvalidArgumentError(`Allowed choices are ${choices.join(', ')}.`);
    return into(chosen);
  };
  const clean = (typed: string): string => plain(typed).toLowerCase();
  return { name, takes: name.split('-').at(-1) ?? name, about, usual, native: 'none', choices, clean, read };
}

/** A free-text setting. `takes` names its argument in `--help`. */
export function text(
  name: string,
  takes: string,
  about: string,
  usual: string | undefined,
  into: Into<string>,
): Setting {
  const read = (given: string): StartOptions => {
    if (given === '') throw new InvalidArgumentError('the value must not be empty.');
    // Catches unescaped Windows paths: in TOML, "C:\torc" contains a tab and must be written "C:\\torc".
    if (/\p{Cc}/u.test(given))
      throw new InvalidArgumentError('the value contains a control character; in a TOML file, write \\ as \\\\.');
    return into(given);
  };
  return { name, takes, about, usual, native: 'none', clean: plain, read };
}

/** Spaces and quotes are part of a secret; only trailing line breaks are stripped. */
export function secret(name: string, about: string, into: Into<string>): Setting {
  const clean = (typed: string): string => typed.replace(/[\r\n]+$/, '');
  const read = (given: string): StartOptions => (given === '' ? {} : into(given));
  return { name, takes: 'secret', about, usual: undefined, native: 'none', isSecret: true, clean, read };
}

/** A comma-separated list. A file may also give it as an array. */
export function list(name: string, about: string, into: Into<string>): Setting {
  return { ...text(name, 'list', about, undefined, into), native: 'list' };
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
export function onOff(name: string, about: string, into: Into<boolean>): Setting {
  const read = (given: string): StartOptions => {
    if (given !== 'true' && given !== 'false') throw new InvalidArgumentError('expected true or false.');
    return into(given === 'true');
  };
  const clean = (typed: string): string => {
    const said = plain(typed).toLowerCase();
    return SWITCHES[said] ?? said;
  };
  return { name, takes: undefined, about, usual: 'false', native: 'switch', clean, read };
}

/** Returns a setting's environment variable: `max-connections` becomes `TORC_MAX_CONNECTIONS`. */
export function variableOf(name: string): string {
  return `TORC_${name.toUpperCase().replaceAll('-', '_')}`;
}

export function withPart(options: StartOptions, part: StartOptions): StartOptions {
  return { ...options, ...part, engine: { ...options.engine, ...part.engine } };
}
