/** The file `cluster/addresses`: the members that are no longer where the list says. `docs/formats/addresses.md`. */
import { asciiBytes } from '@torc/base/bytes';
import type { Disk } from '@torc/base/ports/disk';
import { readSmallText, replaceSmallFile, withChecksum } from '@torc/node/membership/small-file';
import type { Move } from './member-addresses.ts';
import { addressText, parseAddress } from './node-address.ts';
import { MOST_MEMBERS, PeerListError } from './peer-list.ts';

const ADDRESSES_FILE = 'cluster/addresses';
const MOST_BYTES = MOST_MEMBERS * 1024;

/** `undefined`: the file is damaged. That refuses no start, because the members tell their addresses again. */
export function readMoves(disk: Disk): readonly Move[] | undefined {
  const text = readSmallText(disk, ADDRESSES_FILE, MOST_BYTES);
  if (text === undefined) return [];
  try {
    const moves = [...text.matchAll(/^moved (\S+) (\S+) (\S+)$/gm)].map(([, node = '', listed = '', now = '']) => ({
      node,
      listed: parseAddress(listed),
      now: parseAddress(now),
    }));
    return textOf(moves) === text ? moves : undefined;
  } catch (error) {
    if (!(error instanceof PeerListError)) throw error;
    return undefined;
  }
}

/** Settles when it is durable. */
export function writeMoves(disk: Disk, moves: readonly Move[]): Promise<void> {
  return replaceSmallFile(disk, ADDRESSES_FILE, asciiBytes(textOf(moves)));
}

function textOf(moves: readonly Move[]): string {
  const lines = moves.map(({ node, listed, now }) => `moved ${node} ${addressText(listed)} ${addressText(now)}\n`);
  return withChecksum(`torc addresses 1\n${lines.join('')}`);
}
