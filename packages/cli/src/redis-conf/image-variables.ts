/**
 * The environment variables with which container images of Redis and Valkey restrict access. Each one is applied or
 * refused, so that a change of the image does not open the server. `packaging/docker/entrypoint.sh` handles the
 * variables that contain flags.
 *
 * Outside the image these names usually belong to a client, so they are read only if the entry point has set
 * `TORC_USE_REDIS_PASSWORD`.
 */
import { InvalidArgumentError } from 'commander';
import type { ResolvedSettings } from '../settings/resolve-settings.ts';
import { type StartOptions, trimAndUnquote } from '../settings/setting.ts';
import { SettingsError } from '../settings/settings-error.ts';
import { withDefault } from './defaults.ts';
import type { Directive } from './reader.ts';
import { isDefaultUserOpen } from './users.ts';

interface Variable {
  readonly name: string;
  readonly value: string;
}

/** Returns the directives that the variables stand for. They count as the first lines of the redis.conf. */
export function imageDirectives(environment: NodeJS.ProcessEnv): readonly Directive[] {
  const translate = (suffix: string, linesOf: (value: string) => readonly (readonly string[])[]): Directive[] =>
    variablesOf(environment, suffix).flatMap(({ name: where, value }) =>
      linesOf(trimAndUnquote(value)).map(([name = '', ...args]) => ({ name, args, where })),
    );
  return [
    ...translate('ACLFILE', (path) => [['aclfile', path]]),
    ...translate('DISABLE_COMMANDS', (list) =>
      (list.match(/[^\s,]+/g) ?? []).map((one) => ['rename-command', one, '']),
    ),
    ...translate('ALLOW_REMOTE_CONNECTIONS', (answer) => (isYes(answer) ? [] : [['bind', '127.0.0.1']])),
  ];
}

export function imagePasswordVariable(environment: NodeJS.ProcessEnv): Variable | undefined {
  return [...variablesOf(environment, 'PASSWORD_FILE'), ...variablesOf(environment, 'PASSWORD')][0];
}

/** Applies the password of the environment. It may be meant for another program, so it never overrides a setting. */
export function withImagePassword(
  given: ResolvedSettings,
  environment: NodeJS.ProcessEnv,
  warn: (warning: string) => void,
): ResolvedSettings {
  const variable = imagePasswordVariable(environment);
  if (variable === undefined || given.options.requirepass !== undefined || !isDefaultUserOpen(given.options))
    return given;
  const { name, value } = variable;
  try {
    const settings = withDefault(given, name.endsWith('_FILE') ? 'requirepass-file' : 'requirepass', value, name);
    if (settings.options.requirepass === undefined) warn(`${name} is ignored, because requirepass is set to ""`);
    return settings;
  } catch (error) {
    throw error instanceof InvalidArgumentError ? new SettingsError([`${name}: ${error.message}`]) : error;
  }
}

/** Throws a `SettingsError` if a variable asks for TLS that is not configured, or for a read-only replica. */
export function rejectUnsupportedImageVariables(environment: NodeJS.ProcessEnv, { tlsPort }: StartOptions): void {
  const problems = [
    ...variablesOf(environment, 'TLS_ENABLED')
      .filter(({ value }) => isYes(value) && tlsPort === undefined)
      .map(
        ({ name }) => `${name} does not turn on TLS: set --tls-port, --tls-cert-file and --tls-key-file, or unset it`,
      ),
    ...variablesOf(environment, 'REPLICATION_MODE')
      .filter(({ value }) => /slave|replica/i.test(value))
      .map(({ name }) => `${name}: Torc cannot be a replica of Redis: unset it, and use --join to replicate in a ring`),
  ];
  if (problems.length > 0) throw new SettingsError(problems);
}

/** Returns `REDIS_suffix` and `VALKEY_suffix`, unless they are empty. */
function variablesOf(environment: NodeJS.ProcessEnv, suffix: string): readonly Variable[] {
  if (environment['TORC_USE_REDIS_PASSWORD'] !== '1') return [];
  return [`REDIS_${suffix}`, `VALKEY_${suffix}`]
    .map((name) => ({ name, value: environment[name] ?? '' }))
    .filter(({ value }) => value !== '');
}

function isYes(answer: string): boolean {
  return /^(1|yes|true)$/i.test(trimAndUnquote(answer));
}
