/** The servers that the latency benchmark compares. All of them sync a write before they acknowledge it. */
import { findServer, type RedisPrograms, type RedisProduct } from '../contenders/redis-programs.ts';

export const CONTENDER_NAMES = [
  'torc-sharded',
  'torc',
  'redis-wait',
  'redis-always',
  'torc-standalone',
  'kvrocks-sync',
] as const;

export type ContenderName = (typeof CONTENDER_NAMES)[number];

export const CONTENDER_DESCRIPTIONS: Readonly<Record<ContenderName, string>> = {
  'torc-sharded': 'a ring of three with sharded databases',
  torc: 'a ring of three with the defaults: unsharded databases',
  'redis-wait': 'redis-server with two replicas, appendfsync always, and WAIT 1 after each SET; clients at the master',
  'redis-always': 'one redis-server, appendfsync always',
  'torc-standalone': 'one Torc node',
  'kvrocks-sync': 'one kvrocks, rocksdb.write_options.sync yes',
};

const PEERS: Readonly<Partial<Record<ContenderName, readonly ContenderName[]>>> = {
  'torc-sharded': ['redis-wait'],
  torc: ['redis-wait'],
  'torc-standalone': ['redis-always', 'kvrocks-sync'],
};

export interface Contender {
  /** The name in the report, which distinguishes the builds of Torc. */
  readonly label: string;
  readonly name: ContenderName;
  /** Torc's main file, or undefined for the other products. */
  readonly torcMain: string | undefined;
  /** The labels of the contenders that this one is compared with. */
  readonly peers: readonly string[];
}

export interface Lineup {
  readonly contenders: readonly Contender[];
  readonly software: readonly string[];
  /** One message for each contender that is not installed. */
  readonly skipped: readonly string[];
}

/** With a `baseline`, each contender of Torc runs in both builds. */
export function findContenders(
  names: readonly ContenderName[],
  programs: RedisPrograms,
  builds: { readonly current: () => string; readonly baseline: string | undefined },
): Lineup {
  const [contenders, software, skipped]: [Contender[], Set<string>, string[]] = [[], new Set(), []];
  let torcMain: string | undefined;
  for (const name of names) {
    const peers = PEERS[name];
    if (peers === undefined) {
      const found = findServer(programs, name.split('-')[0] as RedisProduct);
      if ('missing' in found) skipped.push(`${name} is skipped: ${found.missing}`);
      else {
        software.add(found.software);
        contenders.push({ label: name, name, torcMain: undefined, peers: [] });
      }
      continue;
    }
    const baseline = `${name}@baseline`;
    if (builds.baseline !== undefined) contenders.push({ label: baseline, name, torcMain: builds.baseline, peers });
    torcMain ??= builds.current();
    contenders.push({ label: name, name, torcMain, peers: [...peers, baseline] });
  }
  return { contenders, software: [...software], skipped };
}
