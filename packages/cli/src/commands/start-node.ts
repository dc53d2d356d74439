/** Runs the node for `torc start` until it is stopped, and reports any failure in one line. */
import process from 'node:process';
import { endpointText } from '@torc/base/address';
import { tuneV8Compilers } from '@torc/server/process/compiler-flags';
import { NodeLog } from '@torc/server/log/node-log';
import { formCluster } from '@torc/server/join/form-cluster';
import { PEER_PORT_OFFSET, type PeerListEntry } from '@torc/server/settings/peer-list';
import { TorcServer, type ServeOptions } from '@torc/server/server';
import { reuseLargeBuffers } from '@torc/server/process/garbage-collector';
import { limitV8HeapGrowth } from '@torc/server/process/heap-flags';
import { FALSE_RING_REMEDY } from '@torc/server/directory/false-ring-marker';
import { DirectoryLockLostError } from '@torc/server/directory/directory-lock-guard';
import {
  FalseRingError,
  resolveOwnAddress,
  rejoinAdvice,
  ProcessRevertedError,
  ProcessSupersededError,
} from '@torc/server/join/peer-network';
import { UnsafeBindError } from '@torc/server/secure-bind';
import { DEFAULT_ENGINE_OPTIONS } from '@torc/storage/options';
import { isDaemon } from '../daemon.ts';
import { setExitCode } from '../exit.ts';
import type { RingCreateOrJoinOptions } from '../settings/ring-formation.ts';
import { startErrorMessage } from '../settings/start-error-message.ts';
import { printSuggestions } from '../suggestions.ts';

/**
 * How long a member waits for its peers before printing the ready line. The wait is bounded because a script may start
 * the next member only after seeing that line.
 */
const READY_WAIT_MS = 10_000;

interface FoundRing {
  readonly foundClusterId: string;
}

/**
 * Starts the node and runs it until it is stopped. If `forming` is given, the node first creates or joins a ring,
 * unless its data directory shows that it is already a member. `onListening` is called once, when the ports are bound
 * and before `torc ready` or `torc forming` is printed.
 */
export async function startNode(
  options: ServeOptions,
  forming: RingCreateOrJoinOptions | undefined,
  onListening: () => void,
): Promise<void> {
  let hasListened = false;
  const listening = (): void => {
    if (!hasListened) onListening();
    hasListened = true;
  };
  const { dataDirectory, logger, peering, port } = options;
  const own = peering && resolveOwnAddress(peering, options);
  const isStandalone = own === undefined && forming === undefined;
  limitV8HeapGrowth(options.engine?.memoryBytes ?? DEFAULT_ENGINE_OPTIONS.memoryBytes);
  reuseLargeBuffers();
  const ports = isStandalone
    ? port
    : `${own?.port ?? port} or ${own?.peerPort ?? options.peerPort ?? port + PEER_PORT_OFFSET}`;
  const tlsPort = options.tlsPort === undefined || options.tlsPort === port ? '' : ` or ${options.tlsPort}`;
  await run(dataDirectory, `${ports}${tlsPort}`, async (stopped, found) => {
    if (forming === undefined)
      return serve(peering ? { ...options, peering: { ...peering, ...found } } : options, listening);
    const waits = ({ node, host, respPort }: PeerListEntry): void => {
      listening();
      process.stdout.write(`torc forming resp=${endpointText({ host, port: respPort })} node=${node}\n`);
    };
    const formed = await formCluster({ ...options, ...forming, log: new NodeLog(logger), waits }, stopped);
    return formed && serve({ ...options, peering: formed }, listening);
  });
}

async function serve(options: ServeOptions, listening: () => void): Promise<TorcServer> {
  const server = await TorcServer.start(options);
  const { peering, unixSocket, isPortClosed = false } = options;
  const node = peering?.node;
  listening();
  printMetrics(server);
  const httpUrl = httpUrlOf(server);
  if (httpUrl !== undefined) process.stdout.write(`torc http ${httpUrl}\n`);
  if (server.tlsPort !== undefined)
    process.stdout.write(`torc tls resp=${endpointText({ host: server.host, port: server.tlsPort })}\n`);
  if (unixSocket !== undefined) process.stdout.write(`torc socket resp=${unixSocket}\n`);
  if (node !== undefined) {
    void announceMember(server, node);
    return server;
  }
  process.stdout.write(`torc ready resp=${isPortClosed ? unixSocket : endpointText(server)}\n`);
  const cli = isPortClosed ? `redis-cli -s ${unixSocket}` : `redis-cli -p ${server.port}`;
  printSuggestions([`${cli} set greeting hello`, `${cli} get greeting`, `${cli} set code 42 ex 60`], httpUrl);
  return server;
}

async function announceMember(server: TorcServer, node: string): Promise<void> {
  await server.serving(READY_WAIT_MS);
  process.stdout.write(`torc ready resp=${endpointText(server)} node=${node}\n`);
  await server.joined();
  process.stdout.write(`torc joined node=${node}\n`);
}

/**
 * Starts the server by calling `start`, and runs it until it is stopped. `start` resolves to `undefined` if a stop
 * signal arrives before the server is created.
 */
async function run(
  directory: string,
  port: number | string,
  start: (stopped: Promise<undefined>, found: FoundRing | undefined) => Promise<TorcServer | undefined>,
): Promise<void> {
  // Install the signal handlers first, so that a signal during a slow start is not missed.
  const stopped = stopSignal();
  tuneV8Compilers();
  // A closed standard output must not stop the node.
  process.stdout.on('error', () => {});
  let found: FoundRing | undefined;
  do {
    let server: TorcServer | undefined;
    try {
      server = await start(stopped, found);
    } catch (error) {
      process.stderr.write(`torc: ${startErrorMessage(error, directory, port)}\n`);
      setExitCode(error instanceof UnsafeBindError ? 2 : 1);
    }
    found = server && (await runUntilClosed(server, stopped, directory));
  } while (found !== undefined);
  letGoOfParent();
}

/** Resolves to the ring that the node must join with another start, if there is one. */
async function runUntilClosed(
  server: TorcServer,
  stopped: Promise<undefined>,
  directory: string,
): Promise<FoundRing | undefined> {
  const restart = server.needsRestart.then((foundClusterId) => ({ foundClusterId }));
  const end = await Promise.race([
    stopped,
    server.shutdownRequested.then(() => undefined),
    server.removed,
    server.failed,
    restart,
  ]);
  if (end instanceof Error) {
    process.stderr.write(`torc: stopped because ${failureText(end)}\n`);
    process.exit(1);
  }
  await server.close();
  if (typeof end !== 'string') return end;
  process.stdout.write(`torc removed node=${end}\n`);
  process.stderr.write(
    `torc: ${end} was removed from its ring, and has stopped using ${directory}: ${rejoinAdvice(server.keepsWrites)}\n`,
  );
  return undefined;
}

function failureText(error: Error): string {
  if (error instanceof FalseRingError) return `${error.message}. ${FALSE_RING_REMEDY}`;
  if (error instanceof ProcessRevertedError)
    return `this machine was reverted to a snapshot: ${error.message}. Start the node again, and it is rebuilt`;
  if (error instanceof ProcessSupersededError)
    return `another process is running as this member: ${error.message}. Do not restart this node while that process is running`;
  return `${error instanceof DirectoryLockLostError ? 'another process has taken over the data directory' : 'the disk failed'}: ${error.message}`;
}

/** Closes the IPC channel to the parent, which would otherwise keep this process alive. */
function letGoOfParent(): void {
  if (process.connected) process.disconnect?.();
}

/**
 * Prints the metrics address. Called before the ready line is printed, so that a script waiting for that line has
 * already seen the address.
 */
function printMetrics({ metricsHost: host, metricsPort: port }: TorcServer): void {
  if (port !== undefined) process.stdout.write(`torc metrics http://${endpointText({ host, port })}/metrics\n`);
}

function httpUrlOf({ host, httpPort: port, tlsPort }: TorcServer): string | undefined {
  const scheme = tlsPort === undefined ? 'http' : 'https';
  return port === undefined ? undefined : `${scheme}://${endpointText({ host, port })}/`;
}

/**
 * Resolves on SIGTERM, SIGINT or SIGHUP, or when a parent such as `torc dev` closes the IPC channel. A daemon ignores
 * SIGHUP, as Redis does: it has no terminal, so the signal comes from a tool such as logrotate.
 */
function stopSignal(): Promise<undefined> {
  return new Promise((resolve) => {
    for (const signal of ['SIGTERM', 'SIGINT', 'disconnect'] as const) process.once(signal, () => resolve(undefined));
    // Closing a terminal sends SIGHUP twice (from the shell and the kernel). The second must not abort the shutdown.
    process.on('SIGHUP', () => {
      if (!isDaemon()) resolve(undefined);
    });
  });
}
