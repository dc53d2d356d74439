/**
 * Listens on a Unix socket.
 *
 * 1. An existing file is replaced only if it is a stale socket, such as one left by a killed process.
 * 2. Other users cannot connect before the socket has its configured permissions.
 */
import { once } from 'node:events';
import { chmodSync, lstatSync, rmSync, statSync } from 'node:fs';
import { connect, type Server } from 'node:net';
import { dirname } from 'node:path';
import process from 'node:process';
import { errorCodeOf } from '../process/error-code.ts';
import { BACKLOG } from './listen.ts';

/** The size of `sun_path` without the terminating NUL. Some versions of Node.js silently truncate a longer path. */
export const MAX_SOCKET_PATH_BYTES: number = process.platform === 'linux' ? 107 : 103;

const OWNER_ONLY_UMASK = 0o077;

export class UnixSocketError extends Error {
  override readonly name = 'UnixSocketError';

  constructor(path: string, problem: string) {
    super(`cannot listen on the Unix socket ${path}: ${problem}`);
  }
}

/** Removes a stale socket. Rejects with a `UnixSocketError` if the path is in use. */
export async function freeSocketPath(path: string): Promise<void> {
  try {
    const found = lstatSync(path, { throwIfNoEntry: false });
    if (found === undefined) return;
    if (!found.isSocket())
      throw new UnixSocketError(path, 'a file that is not a socket has this name; choose another --unixsocket');
    if (await hasListener(path))
      throw new UnixSocketError(path, 'another process listens on it; stop it, or choose another --unixsocket');
    rmSync(path, { force: true });
  } catch (error) {
    throw asSocketError(path, error);
  }
}

/** Without a `mode`, the umask decides the permissions. Closing `server` removes the socket file. */
export async function listenOnUnixSocket(server: Server, path: string, mode: number | undefined): Promise<void> {
  await freeSocketPath(path);
  try {
    // Check the directory first, because libuv would report a missing one as EACCES.
    statSync(dirname(path));
    const umask = mode === undefined ? undefined : process.umask(OWNER_ONLY_UMASK);
    try {
      // `listen` binds synchronously, so the umask can be restored right after it.
      server.listen({ path, backlog: BACKLOG });
    } finally {
      if (umask !== undefined) process.umask(umask);
    }
    await once(server, 'listening');
    // A failed accept must not crash the node.
    server.on('error', () => {});
    if (mode !== undefined) chmodSync(path, mode);
  } catch (error) {
    throw asSocketError(path, error);
  }
}

async function hasListener(path: string): Promise<boolean> {
  const probe = connect({ path });
  try {
    await once(probe, 'connect');
    return true;
  } catch (error) {
    const code = errorCodeOf(error);
    if (code === 'ECONNREFUSED' || code === 'ENOENT') return false;
    // The listener's accept queue is full.
    if (code === 'EAGAIN') return true;
    throw error;
  } finally {
    probe.destroy();
  }
}

function asSocketError(path: string, error: unknown): unknown {
  const code = errorCodeOf(error);
  if (code === '') return error;
  if (code === 'ENOENT') return new UnixSocketError(path, `create the directory ${dirname(path)} first`);
  return new UnixSocketError(path, (error as Error).message);
}
