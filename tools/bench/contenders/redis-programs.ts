/**
 * Finds the programs of Redis, Valkey and Kvrocks. Distributions ship old releases, so an install from conda-forge
 * comes first.
 */
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { root } from '../../root.ts';
import { versionOf } from '../machine.ts';

export type RedisProduct = 'redis' | 'valkey' | 'kvrocks';

/** File paths, or names to look up on the PATH. They need not exist. */
export interface RedisPrograms {
  readonly redis: string;
  readonly valkey: string;
  readonly kvrocks: string;
  readonly benchmark: string;
}

export type ServerLookupResult = { readonly software: string } | { readonly missing: string };

/** Each server's program, which is also the name of its package, and the version to install. */
const SERVERS: Readonly<Record<RedisProduct, { readonly name: string; readonly version: string }>> = {
  redis: { name: 'redis-server', version: '8.8' },
  valkey: { name: 'valkey-server', version: '9.1' },
  kvrocks: { name: 'kvrocks', version: '2.14' },
};

/** Throws if a folder that the user named lacks its program. */
export function redisPrograms(folders: Readonly<Partial<Record<RedisProduct, string | undefined>>>): RedisPrograms {
  const locate = (product: RedisProduct, name: string = SERVERS[product].name): string =>
    locateProgram(product, name, folders[product]);
  return {
    redis: locate('redis'),
    valkey: locate('valkey'),
    kvrocks: locate('kvrocks'),
    benchmark: locate('redis', 'redis-benchmark'),
  };
}

/** Looks in the folder that the user named with `--<product>`, or else in the default folder, or else on the PATH. */
export function locateProgram(product: string, name: string, namedFolder: string | undefined): string {
  const file = resolve(namedFolder ?? join(root, 'build', 'bench', product, 'bin'), name);
  if (existsSync(file)) return file;
  if (namedFolder !== undefined) throw new Error(`--${product}: there is no ${name} in ${namedFolder}`);
  return name;
}

export function findServer(programs: RedisPrograms, product: RedisProduct): ServerLookupResult {
  const version = versionOf(programs[product]);
  if (version !== undefined) return { software: `${SERVERS[product].name} ${version}` };
  return { missing: `${SERVERS[product].name} is not installed: ${installCommand(product)}` };
}

/** Returns the name and version of redis-server, or throws if it is not installed. */
export function requireRedis(programs: RedisPrograms): string {
  const redis = findServer(programs, 'redis');
  if ('missing' in redis) throw new Error(redis.missing);
  return redis.software;
}

export function installCommand(product: RedisProduct): string {
  const { name, version } = SERVERS[product];
  return `micromamba create -y -p ./build/bench/${product} -c conda-forge ${name}=${version}`;
}
