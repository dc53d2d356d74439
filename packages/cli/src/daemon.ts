/** The conventions of a Unix daemon, for `torc start`: running in the background, a pid file and a log file. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { accessSync, constants, existsSync, realpathSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import process from 'node:process';
import { createInterface } from 'node:readline';
import { errorCodeOf, fallbackOnSystemError } from '@torc/server/process/error-code';
import { SettingsError } from './settings/settings-error.ts';

const INHERITED_DESCRIPTOR = /^\/(dev\/(stdin|fd\/)|proc\/self\/fd\/)/;

/** Tells the detached process that it is a daemon, because its own `daemonize` setting is turned off. */
const DAEMON_VARIABLE = 'TORC_IS_DAEMON';

export function isDaemon(): boolean {
  return process.env[DAEMON_VARIABLE] === '1';
}

/**
 * Runs this command again as a detached process, and relays its output until the node listens. Resolves to 0 on
 * success, or to the child's exit code if it fails to start. The child reads `configFiles` again, so they cannot be
 * pipes.
 */
export async function startInBackground(configFiles: readonly (string | undefined)[]): Promise<number> {
  const piped = configFiles.find((path) => INHERITED_DESCRIPTOR.test(path ?? ''));
  if (piped !== undefined) throw new SettingsError([`daemonize cannot read ${piped} again: use a regular file`]);
  const args = [...process.execArgv, ...process.argv.slice(1), '--daemonize', 'no'];
  const env = { ...process.env, [DAEMON_VARIABLE]: '1' };
  const node = spawn(process.execPath, args, { env, detached: true, stdio: ['ignore', 'pipe', 'pipe'] });
  const closed = once(node, 'close');
  node.stderr.pipe(process.stderr);
  for await (const line of createInterface(node.stdout)) {
    process.stdout.write(`${line}\n`);
    if (!/^torc (ready|forming) /.test(line)) continue;
    process.stdout.write(`torc daemon pid=${node.pid}\n`);
    node.stdout.destroy();
    node.stderr.destroy();
    node.unref();
    return 0;
  }
  await closed;
  return node.exitCode ?? 1;
}

/** Writes the pid file, and removes it at exit. Returns a warning on failure: as in Redis, the node keeps running. */
export function writePidFile(path: string): string | undefined {
  try {
    writeFileSync(path, `${process.pid}\n`);
  } catch (error) {
    if (errorCodeOf(error) === '') throw error;
    return `pidfile cannot be written: ${(error as Error).message}`;
  }
  // A link to the file stays, and so does a device.
  process.once('exit', () =>
    fallbackOnSystemError(undefined, () => statSync(path).isFile() && rmSync(realpathSync(path))),
  );
  return undefined;
}

/** Throws a `SettingsError` if the log file cannot be written. Does not create the file. */
export function requireWritableLogFile(path: string): void {
  const refuse = (why: string): never => {
    throw new SettingsError([`logfile cannot be written: ${why}; use --logfile "" to log to standard error`]);
  };
  try {
    accessSync(existsSync(path) ? path : dirname(path), constants.W_OK);
    if (statSync(path, { throwIfNoEntry: false })?.isDirectory() === true) refuse(`${path} is a directory`);
  } catch (error) {
    if (errorCodeOf(error) === '') throw error;
    refuse((error as Error).message);
  }
}
