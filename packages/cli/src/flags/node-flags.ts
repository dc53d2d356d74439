/**
 * Flags that select the node to connect to and the credentials to use. The order of precedence is: individual flags,
 * then `--url` or `TORC_URL`, then the other environment variables.
 */
import process from 'node:process';
import { TorcError } from '@torc/client/api/errors';
import { parseRedisUrl, type RedisUrl } from '@torc/client/connection/redis-url';
import type { Credentials, TlsOptions } from '@torc/client/connection/setup';
import { tlsContextOf } from '@torc/client/socket';
import { decodeTextFile } from '@torc/server/process/decode-text-file';
import { readPasswordFile, readTextFile, TextFileError } from '@torc/server/process/text-file';
import { DEFAULT_PORT } from '@torc/server/serve-defaults';
import { Option, type Command } from 'commander';
import { integerParser } from './flag-values.ts';

/** The exit code when no node could be reached. */
export const EXIT_UNREACHABLE = 2;

export interface NodeConnectionFlags {
  readonly host: string;
  readonly port: number;
  readonly credentials: Credentials;
  readonly json: boolean;
}

/** The heading of the connection options in `--help`. */
export const CONNECTION_HELP_GROUP = 'Connection:';
export const LOGIN_HELP_GROUP = 'User and TLS:';

const MAX_PEM_BYTES = 1024 * 1024;

export function addNodeConnectionOptions(command: Command): void {
  const node = [
    new Option('--host <address>', 'host name or address of the node').default('127.0.0.1'),
    new Option('--port <port>', 'client port of the node')
      .default(DEFAULT_PORT)
      .argParser(integerParser(1, 65_535))
      .env('TORC_PORT'),
    new Option('--url <url>', 'connection URL: redis://user@host:port/db, or rediss:// for TLS').env('TORC_URL'),
  ];
  const login = [
    new Option('--user <name>', 'the user to log in as').env('TORC_USER'),
    new Option('--password-file <file>', 'file that contains the password; alternatively, set TORC_PASSWORD').env(
      'TORC_PASSWORD_FILE',
    ),
    new Option('--tls', 'connect with TLS; implied by any --tls-* option'),
    new Option('--tls-ca <file>', "CA certificate for verifying the nodes; defaults to the system's CAs").env(
      'TORC_TLS_CA',
    ),
    new Option('--tls-cert <file>', 'client certificate').env('TORC_TLS_CERT'),
    new Option('--tls-key <file>', 'private key of the client certificate').env('TORC_TLS_KEY'),
    new Option(
      '--tls-server-name <name>',
      "name to expect in the nodes' certificates, if it differs from the host",
    ).env('TORC_TLS_SERVER_NAME'),
  ];
  for (const option of node) command.addOption(option.helpGroup(CONNECTION_HELP_GROUP));
  for (const option of login) command.addOption(option.helpGroup(LOGIN_HELP_GROUP));
  command.hook('preAction', () => {
    try {
      resolveNodeFlags(command);
    } catch (error) {
      if (!(error instanceof TorcError || error instanceof TextFileError)) throw error;
      command.error(`error: ${error.message}`);
    }
  });
}

/** Resolves flags, URL and environment into the values of `NodeConnectionFlags`. */
function resolveNodeFlags(command: Command): void {
  const isFlag = (name: string): boolean => command.getOptionValueSource(name) === 'cli';
  const given = (name: string): string | undefined => String(command.getOptionValue(name) ?? '').trim() || undefined;
  const url = urlOf(given('url'), isFlag('url'));
  for (const [name, value] of Object.entries({ host: url?.host, port: url?.port, db: url?.bucket, user: url?.user })) {
    if (value !== undefined && !isFlag(name)) command.setOptionValue(name, value);
  }
  const file = url?.password === undefined || isFlag('passwordFile') ? given('passwordFile') : undefined;
  const variable = process.env['TORC_PASSWORD']?.replace(/[\r\n]+$/, '') || undefined;
  const password = file === undefined ? (url?.password ?? variable) : readPasswordFile(file);
  const [ca, cert, key] = ['tlsCa', 'tlsCert', 'tlsKey'].map((name) => readPemFile(given(name)));
  const tls: TlsOptions = { ca, cert, key, serverName: given('tlsServerName') };
  const isTls = isFlag('tls') || url?.isTls === true || Object.values(tls).some((value) => value !== undefined);
  if (isTls) tlsContextOf(tls);
  const credentials: Credentials = { user: given('user'), password, tls: isTls ? tls : undefined };
  command.setOptionValue('credentials', credentials);
}

function urlOf(text: string | undefined, isFlag: boolean): RedisUrl | undefined {
  const url = text === undefined ? undefined : parseRedisUrl(text);
  if (!isFlag || url?.password === undefined) return url;
  throw new TorcError(
    'invalid',
    'a password in --url is visible to other users in ps (the process list): use TORC_URL or --password-file',
  );
}

export function readPemFile(path: string | undefined): string | undefined {
  return path === undefined ? undefined : decodeTextFile(readTextFile(path, MAX_PEM_BYTES));
}
