/** Finds and starts PostgreSQL. It listens on loopback only, and syncs its log before it acknowledges a commit. */
import { execFileSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { chmodSync, chownSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { versionOf } from '../machine.ts';
import { freePort, type ServerProcess, startServer } from '../server-process.ts';
import { locateProgram, type ServerLookupResult } from './redis-programs.ts';

export interface PostgresServer extends ServerProcess {
  readonly url: string;
}

/** PostgreSQL refuses to run as root, so root runs it as `nobody`. */
const USER = process.getuid?.() === 0 ? { uid: 65_534, gid: 65_534 } : undefined;
export const INSTALL_POSTGRES = 'micromamba create -y -p ./build/bench/postgres -c conda-forge postgresql=18 pgvector';

/** `programs` is the value of `--postgres`. */
export function findPostgres(programs: string | undefined): ServerLookupResult {
  const version = versionOf(locateProgram('postgres', 'postgres', programs));
  return version === undefined
    ? { missing: `PostgreSQL is not installed: ${INSTALL_POSTGRES}` }
    : { software: `PostgreSQL ${version}` };
}

/** Creates a database in `folder`, whose parent must belong to this run. Close all connections before `stop`. */
export async function startPostgres(
  programs: string | undefined,
  folder: string,
  sharedBuffersMiB: number,
): Promise<PostgresServer> {
  const [data, passwordFile, password] = [join(folder, 'data'), join(folder, 'password'), randomUUID()];
  mkdirSync(folder, { mode: 0o700 });
  writeFileSync(passwordFile, password);
  if (USER !== undefined) {
    chmodSync(dirname(folder), 0o711);
    for (const path of [folder, passwordFile]) chownSync(path, USER.uid, USER.gid);
  }
  const login = ['--username=bench', '--auth=scram-sha-256', `--pwfile=${passwordFile}`];
  const init = [`--pgdata=${data}`, '--locale=C', '--encoding=UTF8', ...login];
  execFileSync(locateProgram('postgres', 'initdb', programs), init, { ...USER, cwd: folder, stdio: 'pipe' });
  const port = await freePort();
  const settings = {
    port,
    listen_addresses: '127.0.0.1',
    unix_socket_directories: '',
    fsync: 'on',
    synchronous_commit: 'on',
    shared_buffers: `${sharedBuffersMiB}MB`,
  };
  const server = await startServer({
    file: locateProgram('postgres', 'postgres', programs),
    args: ['-D', data, ...Object.entries(settings).map(([name, value]) => `--${name}=${value}`)],
    user: USER,
    ready: /ready to accept connections/,
    port,
  });
  return { ...server, url: `postgres://bench:${password}@127.0.0.1:${port}/postgres` };
}
