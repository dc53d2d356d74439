/** SWAPDB: exchanges the keys of two databases of a standalone node. */
import { KEY_READ_PERMISSION, KEY_WRITE_PERMISSION } from '../acl/user.ts';
import { parseNumberArgs } from '../args.ts';
import type { Call } from '../call.ts';
import type { CommandTableRow } from '../table/row.ts';

export const swapdb: CommandTableRow = {
  name: 'swapdb',
  writes: true,
  flags: ['fast'],
  group: 'server',
  categories: ['keyspace', 'dangerous'],
  since: '4.0.0',
  summary: 'Swaps the keys of two databases atomically, up to 65,536 keys and 64 MiB. Not available on a ring.',
  complexity: 'O(N)',
  syntax: 'index1:integer index2:integer',
  everyKeyAccess: KEY_READ_PERMISSION | KEY_WRITE_PERMISSION,
  databases: (args) => parseNumberArgs(args, 1, 2),
  begin: swap,
  run(call): void {
    if (typeof call.result === 'string') call.reply.error(call.result);
    else call.reply.ok();
  },
};

/** Resolves with an error reply, or with `undefined` once the swap is durable. */
async function swap(call: Call): Promise<string | undefined> {
  if (call.ringHost !== undefined) return 'ERR SWAPDB is not allowed in cluster mode';
  const indexes = [call.integer(1), call.integer(2)];
  if (!isIndex(indexes[0])) return 'ERR invalid first DB index';
  if (!isIndex(indexes[1])) return 'ERR invalid second DB index';
  const [left, right] = indexes.map((index) => call.node.buckets.find(({ db }) => db === index));
  if (left === undefined || right === undefined) return 'ERR DB index is out of range';
  if (left === right) return undefined;
  if (call.node.keepsSiblings(left.db) || call.node.keepsSiblings(right.db))
    return 'ERR a database that keeps siblings (concurrent values) cannot be swapped';
  call.node.uses.noteTransfer({ from: left.db, to: right.db });
  call.node.uses.noteTransfer({ from: right.db, to: left.db });
  await call.node.swapBuckets(left.db, right.db);
  return undefined;
}

/** Redis parses a database index as a 32-bit integer. */
function isIndex(value: number | undefined): boolean {
  return value !== undefined && value === (value | 0);
}
