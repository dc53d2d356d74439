/** Starts what `torc start` was asked for, serves until it is told to stop, and says in one line what went wrong. */
import process from 'node:process';
import { inlineMore } from '@torc/server/process/compiler-budget';
import { NodeLog } from '@torc/server/log/node-log';
import { formCluster } from '@torc/server/join/form-cluster';
import { PEER_PORT_OFFSET, type ListedMember } from '@torc/server/join/peer-list';
import { TorcServer, type ServeOptions } from '@torc/server/server';
import { MemberServer, type MemberOptions } from '@torc/server/serve-member';
import { keepHeapSmall, keepMemberHeapSmall } from '@torc/server/process/small-heap';
import { LostDirectoryError } from '@torc/server/directory/tenure';
import { setExitCode } from '../exit.ts';
import type { Forming } from '../settings/forming.ts';
import { startProblem } from './start-problem.ts';

/** What starts and stops alike, alone or in a ring. */
interface Running {
  readonly port: number;
  readonly host: string;
  readonly metricsPort: number | undefined;
  readonly failed: Promise<Error>;
  /** A client asked for the end. */
  readonly asked: Promise<void>;
  close(): Promise<void>;
}

export async function startAlone(options: ServeOptions): Promise<void> {
  // Before anything makes it grow: it never becomes smaller again.
  keepHeapSmall();
  await run(options.dataDirectory, options.port, async () => {
    const server = await TorcServer.start(options);
    printMetrics(server);
    process.stdout.write(`torc ready resp=${server.host}:${server.port}\n`);
    if (process.stdout.isTTY || process.env['TORC_HINTS'] === '1') printHints(server.port);
    return server;
  });
}

export async function startMember(options: MemberOptions): Promise<void> {
  const own = options.members.find(({ node }) => node === options.node);
  const ports = `${own?.respPort ?? 0} or ${own?.peerPort ?? 0}`;
  keepMemberHeapSmall();
  await run(options.dataDirectory, ports, () => serveMember(options));
}

/** Waits until all members have found each other, or starts with what the directory knows of them. */
export async function startForming(options: ServeOptions, forming: Forming): Promise<void> {
  const { port } = options;
  keepMemberHeapSmall();
  await run(options.dataDirectory, `${port} or ${port + PEER_PORT_OFFSET}`, async (stopped) => {
    const waits = ({ node, host, respPort }: ListedMember): void => {
      process.stdout.write(`torc forming resp=${host}:${respPort} node=${node}\n`);
    };
    const formed = await formCluster({ ...options, ...forming, log: new NodeLog(options.logger), waits }, stopped);
    // The list is on the disk: that this node founds or joins has been settled by it.
    return formed === undefined ? undefined : serveMember({ ...options, ...formed, mayFound: true });
  });
}

async function serveMember(options: MemberOptions): Promise<Running> {
  const server = await MemberServer.start(options);
  printMetrics(server);
  process.stdout.write(`torc ready resp=${server.host}:${server.port} node=${server.node}\n`);
  void server.joined().then(() => {
    process.stdout.write(`torc joined node=${server.node}\n`);
  });
  return server;
}

/** `start` answers nothing when it was stopped before there was a server. */
async function run(
  directory: string,
  port: number | string,
  start: (stopped: Promise<undefined>) => Promise<Running | undefined>,
): Promise<void> {
  // Before anything takes time: a stop that comes during the start is heard.
  const stopped = stopSignal();
  inlineMore();
  // Whoever reads the lines may be gone; that is no reason to stop in the middle of something.
  process.stdout.on('error', () => {});
  let server: Running | undefined;
  try {
    server = await start(stopped);
  } catch (error) {
    process.stderr.write(`torc: ${startProblem(error, directory, port)}\n`);
    setExitCode(1);
    letGoOfParent();
    return;
  }
  if (server === undefined) return letGoOfParent();
  const error = await Promise.race([stopped, server.asked.then(() => undefined), server.failed]);
  if (error !== undefined) {
    const what = error instanceof LostDirectoryError ? 'another process has its data' : 'the disk failed';
    process.stderr.write(`torc: stopped, ${what}: ${error.message}\n`);
    process.exit(1);
  }
  await server.close();
  letGoOfParent();
}

/** An open channel to whoever started this process keeps it alive. */
function letGoOfParent(): void {
  if (process.connected) process.disconnect();
}

/** Before the line that says ready: who waits for that one knows where metrics are. */
function printMetrics({ host, metricsPort }: Running): void {
  if (metricsPort !== undefined) process.stdout.write(`torc metrics http://${host}:${metricsPort}/metrics\n`);
}

/** Three commands to try. */
function printHints(port: number): void {
  process.stdout.write(
    `\nTry:\n  redis-cli -p ${port} set greeting hello\n  redis-cli -p ${port} get greeting\n  redis-cli -p ${port} set code 42 ex 60\n\n`,
  );
}

/** A signal, also that of a terminal that is closed; or the end of whoever started this process over a channel, as `torc dev` does. */
function stopSignal(): Promise<undefined> {
  return new Promise((resolve) => {
    for (const signal of ['SIGTERM', 'SIGINT', 'disconnect'] as const) process.once(signal, () => resolve(undefined));
    // A shell and the kernel each send one when a terminal goes: the second must not end what the first began.
    process.on('SIGHUP', () => resolve(undefined));
  });
}
