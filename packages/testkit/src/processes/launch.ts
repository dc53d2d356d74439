/**
 * Builds the command that starts the server under test, which is normally Torc (`torc-command.ts`). With
 * TORC_TEST_SERVER=redis-server it is the real Redis. The end-to-end tests pass there too, which proves that they
 * expect Redis's behaviour and not merely Torc's. Torc-specific tests are skipped in that mode.
 */
import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { MALLOC_LAUNCH_ENV, V8_LAUNCH_FLAGS } from '@torc/server/process/relaunch';
import { torcArgs } from './torc-command.ts';

export interface LaunchCommand {
  readonly file: string;
  readonly args: readonly string[];
  readonly cwd: string;
  /** Variables that are added to the environment. */
  readonly env?: Readonly<Record<string, string>>;
  /** Matches the output once the server is ready. */
  readonly ready: RegExp;
  /**
   * The server's port, if it is fixed in advance. Otherwise the port is read from the server's output, using the first
   * capture group of the `ready` pattern.
   */
  readonly port?: number;
}

export const REPOSITORY_ROOT: string = fileURLToPath(new URL('../../../../', import.meta.url));

export const isTestingRedis: boolean = process.env['TORC_TEST_SERVER'] === 'redis-server';

/** A test's `skip` option: false if Torc is under test, otherwise the reason for skipping. */
export const skipUnlessTorc: string | false =
  isTestingRedis && 'the test is specific to Torc, and the server under test is Redis';

/**
 * Whether the tests run against a ring with a single member instead of a standalone node. Both must behave the same.
 * Set the environment variable TORC_TEST_SERVER=led to select this mode.
 */
const led: boolean = process.env['TORC_TEST_SERVER'] === 'led';

/** Returns the command that starts the server under test in `folder`. `flags` are passed to `torc start`. */
export async function launchCommandFor(
  folder: string,
  flags: readonly string[] = [],
  checkout: string = REPOSITORY_ROOT,
): Promise<LaunchCommand> {
  if (isTestingRedis) return launchRedis(folder);
  const anyPort = flags.includes('--port') ? [] : ['--port', '0'];
  const args = [...startArgs(checkout), ...anyPort, '--data', folder, ...flags];
  // An earlier release runs from its sources, which take seconds to compile. The cache is stored beside them.
  const env =
    checkout === REPOSITORY_ROOT ? MALLOC_LAUNCH_ENV : { NODE_COMPILE_CACHE: join(checkout, 'compile-cache') };
  return { file: process.execPath, args, cwd: checkout, env, ready: /^torc ready resp=\S+:(\d+)/m };
}

function startArgs(checkout: string): readonly string[] {
  if (led) return ['--conditions=torc-src', 'tests/support/led-node.ts'];
  if (checkout !== REPOSITORY_ROOT) return ['--conditions=torc-src', 'packages/cli/src/main.ts', 'start'];
  // With these flags, the node need not re-execute itself. Tests that use `TorcShellSandbox` cover that path.
  return [...V8_LAUNCH_FLAGS, ...torcArgs('start')];
}

async function launchRedis(folder: string): Promise<LaunchCommand> {
  const probe = createServer().listen(0, '127.0.0.1');
  await once(probe, 'listening');
  const { port } = probe.address() as AddressInfo;
  probe.close();
  await once(probe, 'close');
  const args = ['--port', String(port), '--bind', '127.0.0.1', '--dir', folder, '--save', '', '--maxclients', '10000'];
  const durable = ['--appendonly', 'yes', '--appendfsync', 'always'];
  return { file: 'redis-server', args: [...args, ...durable], cwd: folder, ready: /Ready to accept connections/, port };
}
