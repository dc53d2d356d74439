/** Connects the client library for a CLI command, and turns errors into a one-line message and an exit code. */
import process from 'node:process';
import { TorcError, UnknownOutcome, type TorcErrorCode } from '@torc/client/api/errors';
import type { Store } from '@torc/client/api/store';
import { connectOnPlatform, type ConnectOptions } from '@torc/client/connect';
import { ConnectionLost } from '@torc/client/connection/pipeline';
import { formatHostPort } from '@torc/client/connection/redis-url';
import { InvalidArgumentError } from 'commander';
import { AskError } from '@torc/server/net/ask-server';
import { connectionLostError, commandRefusedError, noResponseError, type NodeEndpoint } from '../ask-node.ts';
import { EXIT_UNREACHABLE } from '../flags/node-flags.ts';
import { setExitCode } from '../exit.ts';
import { NODEJS_CLIENT_PLATFORM } from '../client-platform.ts';

export const EXIT_FAILED = 1;

const ERROR_ADVICE: Partial<Readonly<Record<TorcErrorCode, string>>> = {
  unavailable: 'check torc status for nodes that are down, or use a lower --level so that fewer replicas are needed',
  'level-impossible': 'use a lower --level',
  'timed-out': 'try again, or check the nodes with torc status',
  full: 'torc status names the cause; reads and deletes still work',
  damaged: 'stop the node and run torc fsck on its directory',
  denied: 'check the permissions of the user with ACL GETUSER',
  busy: 'send fewer requests at a time',
};

/** Connects to a node and, if it is a member, to its ring. Rejects with an `AskError` on failure. */
export async function connectToStore(
  { host, port, db = 0, credentials }: NodeEndpoint,
  options: Omit<ConnectOptions, 'nodes' | 'bucket'> = {},
): Promise<Store> {
  const address = formatHostPort(host, port);
  try {
    return await connectOnPlatform(NODEJS_CLIENT_PLATFORM, {
      ...options,
      ...credentials,
      nodes: [address],
      bucket: db,
    });
  } catch (error) {
    if (!(error instanceof TorcError)) throw error;
    if (error.cause instanceof ConnectionLost) throw connectionLostError(address, error.cause, credentials);
    const cause = error.cause instanceof Error ? error.cause : error;
    const isSilent = cause instanceof TorcError && cause.code === 'timed-out';
    throw isSilent ? noResponseError(address, 'in time') : commandRefusedError(address, cause.message);
  }
}

/** Runs `work`, which returns the exit code, and closes the connection afterwards. */
export async function withStoreConnection(
  endpoint: NodeEndpoint,
  work: (store: Store) => Promise<number>,
): Promise<void> {
  await runAndPrintExpectedErrors(async () => {
    await using store = await connectToStore(endpoint);
    return await work(store);
  });
}

/**
 * Runs `work` and sets the exit code. Expected errors are printed as one line on standard error; others are rethrown.
 */
export async function runAndPrintExpectedErrors(work: () => Promise<number>): Promise<void> {
  try {
    setExitCode(await work());
  } catch (error) {
    const isKnown = error instanceof AskError || error instanceof TorcError || error instanceof InvalidArgumentError;
    if (!isKnown) throw error;
    process.stderr.write(`torc: ${error instanceof AskError ? error.line : formatErrorLine(error)}\n`);
    setExitCode(error instanceof TorcError ? EXIT_FAILED : EXIT_UNREACHABLE);
  }
}

export function formatErrorLine(error: Error): string {
  if (!(error instanceof TorcError)) return error.message;
  if (error instanceof UnknownOutcome) {
    const id = error.id === undefined ? '' : ` (id ${error.id})`;
    return `${error.message}${id}: read the key before you write it again, to see whether the write was applied`;
  }
  const next = ERROR_ADVICE[error.code];
  return next === undefined ? error.message : `${error.message}: ${next}`;
}
