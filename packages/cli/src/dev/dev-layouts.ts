/** Chooses the layout flags with which `torc dev` starts its nodes. */
import { existsSync } from 'node:fs';
import { databaseListText } from '@torc/server/settings/database-list';
import { LEGACY_SHARDING_LAYOUTS } from '@torc/server/join/sharding-layout-candidates';
import { membershipFromPeerList, parsePeerList } from '@torc/server/settings/peer-list';
import { readClusterId } from '@torc/server/join/peer-network';
import { ReadOnlyDisk } from '../read-only-disk.ts';

export interface ShardingFlags {
  readonly sharded?: string;
  readonly unsharded?: string;
}

/**
 * A ring that was created with an earlier default gets the flags for that default. Otherwise two nodes whose
 * directories were deleted could create a second ring before they find the third.
 */
export function shardingArgsForNode(flags: ShardingFlags, directories: readonly string[], peers: string): string[] {
  const ids = directories.filter(existsSync).map((directory) => readClusterId(new ReadOnlyDisk(directory)));
  const earlier = LEGACY_SHARDING_LAYOUTS.find((layouts) =>
    ids.includes(membershipFromPeerList(parsePeerList(peers), '', false, layouts).clusterId),
  );
  const { sharded, unsharded } =
    earlier === undefined ? flags : { sharded: 'none', unsharded: databaseListText(earlier.unsharded) };
  return [
    ...(sharded === undefined ? [] : ['--sharded', sharded]),
    ...(unsharded === undefined ? [] : ['--unsharded', unsharded]),
  ];
}
