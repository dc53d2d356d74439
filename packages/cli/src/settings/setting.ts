/**
 * One setting of `torc start`. It has one name, and three places where it can be given: the flag `--max-connections
 * 500`, the variable `TORC_MAX_CONNECTIONS=500`, the line `max-connections = 500` of a file. All three yield the same
 * text, which one function parses.
 */
import type { LogFormat, LOG_LEVELS } from '@torc/server/log/logger';
import type { ServeOptions } from '@torc/server/server';
import type { Peering } from '@torc/server/join/peering';
import type { EngineOptions } from '@torc/storage/options';
import { InvalidArgumentError } from 'commander';
import { parseDuration, parseShare, parseSize, parseWhole, sizeText } from '../flags/flag-values.ts';

import type { FormingSettings } from './forming.ts';

/** A setting's part of the server's options. Those of the engine are put together one by one. */
export type StartOptions = Partial<
  Omit<
    ServeOptions & Peering,
    'engine' | 'version' | 'logger' | 'logOutput' | 'peering' | 'address' | 'seed' | 'foundsAlone'
  >
> & {
  readonly engine?: Partial<EngineOptions>;
  readonly logLevel?: (typeof LOG_LEVELS)[number];
  readonly logFormat?: LogFormat;
  readonly policyFile?: string;
} & FormingSettings;

/** The default: a text as the flag takes it, none, or one derived from other settings. */
type Usual = string | undefined | { readonly says: string; from(options: StartOptions): string };

export interface Setting {
  readonly name: string;
  /** The name of the flag's argument; `undefined`: a switch. */
  readonly takes: string | undefined;
  readonly about: string;
  readonly usual: Usual;
  /** The TOML type that is accepted besides a string. */
  readonly native: 'number' | 'switch' | 'list' | 'none';
  readonly choices?: readonly string[];
  /** Its value is never shown, and is refused as a flag. */
  readonly isSecret?: boolean;
  /** The typed value in the one form that `read` takes; `plain` at least. */
  readonly clean: (typed: string) => string;
  /** Throws an `InvalidArgumentError` that says what would make sense. */
  readonly read: (text: string) => StartOptions;
}

/**
 * A value without what stands around it by mistake: spaces, the carriage return of a file from Windows, the quotes that `docker run --env-file`
 * and the like hand over with it.
 */
export function plain(text: string): string {
  const trimmed = text.trim();
  return (/^(["'])(.*)\1$/s.exec(trimmed)?.[2] ?? trimmed).trim();
}

/** Where a value goes. */
type Into<T> = (value: T) => StartOptions;

/** As it is, under this name of the server's options. */
export function option<Name extends keyof StartOptions>(name: Name): Into<NonNullable<StartOptions[Name]>> {
  return (value) => ({ [name]: value });
}

/** The same for those of the engine. */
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
/** Bytes, or a number with a unit. */
export const size: Numeric = numeric('size', parseSize, sizeText);
export const share: Numeric = numeric('share', parseShare, String);

/** In ms, from a number with a unit. */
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

/** As `duration`; the word `off` is read as `offMs`. */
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

/** `takes` says what kind of text it is. */
export function text(
  name: string,
  takes: string,
  about: string,
  usual: string | undefined,
  into: Into<string>,
): Setting {
  const read = (given: string): StartOptions => {
    if (given === '') throw new InvalidArgumentError('it is empty.');
    // "C:\\torc" is right; in "C:\torc" stands a tab.
    if (/\p{Cc}/u.test(given))
      throw new InvalidArgumentError('it has a control character; in a file \\ is written \\\\.');
    return into(given);
  };
  return { name, takes, about, usual, native: 'none', clean: plain, read };
}

/** Spaces and quotes belong to it; only a line end behind it does not. */
export function secret(name: string, about: string, into: Into<string>): Setting {
  const clean = (typed: string): string => typed.replace(/[\r\n]+$/, '');
  const read = (given: string): StartOptions => (given === '' ? {} : into(given));
  return { name, takes: 'secret', about, usual: undefined, native: 'none', isSecret: true, clean, read };
}

/** Several with commas between them; in a file also an array. */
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

/** Off, unless somebody turns it on. */
export function onOff(name: string, about: string, into: Into<boolean>): Setting {
  const read = (given: string): StartOptions => {
    if (given !== 'true' && given !== 'false') throw new InvalidArgumentError('it is true or false.');
    return into(given === 'true');
  };
  const clean = (typed: string): string => {
    const said = plain(typed).toLowerCase();
    return SWITCHES[said] ?? said;
  };
  return { name, takes: undefined, about, usual: 'false', native: 'switch', clean, read };
}

/** `max-connections` as the environment has it: `TORC_MAX_CONNECTIONS`. */
export function variableOf(name: string): string {
  return `TORC_${name.toUpperCase().replaceAll('-', '_')}`;
}

export function withPart(options: StartOptions, part: StartOptions): StartOptions {
  return { ...options, ...part, engine: { ...options.engine, ...part.engine } };
}
