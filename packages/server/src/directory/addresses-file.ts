/** The stored addresses of members whose address has changed (`docs/internals/formats/addresses.md`). */
import type { MemberAddress } from '@torc/base/address';
import { asciiBytes } from '@torc/base/bytes';
import { fallbackOn } from '@torc/base/errors';
import type { Disk } from '@torc/base/ports/disk';
import { readSmallText, replaceSmallFile, withChecksum } from '@torc/node/documents/small-file';
import { addressText, parseAddress } from '../settings/node-address.ts';
import { MAX_MEMBERS, PeerListError } from '../settings/peer-list.ts';

export const ADDRESSES_FILE = 'cluster/addresses';
const MAX_BYTES = MAX_MEMBERS * 1024;

export interface AddressChange {
  readonly node: string;
  readonly listed: MemberAddress;
  readonly now: MemberAddress;
}

/**
 * Returns `undefined` if the file is damaged. The node can still start in that case, because the members announce their
 * addresses again.
 */
export function readAddressChangesFile(disk: Disk): readonly AddressChange[] | undefined {
  const text = readSmallText(disk, ADDRESSES_FILE, MAX_BYTES);
  if (text === undefined) return [];
  return fallbackOn([PeerListError], undefined, () => {
    const moves = [...text.matchAll(/^moved (\S+) (\S+) (\S+)$/gm)].map(([, node = '', listed = '', now = '']) => ({
      node,
      listed: parseAddress(listed),
      now: parseAddress(now),
    }));
    return textOf(moves) === text ? moves : undefined;
  });
}

/** Resolves when the file is durable. */
export function writeAddressChangesFile(disk: Disk, moves: readonly AddressChange[]): Promise<void> {
  return replaceSmallFile(disk, ADDRESSES_FILE, asciiBytes(textOf(moves)));
}

function textOf(moves: readonly AddressChange[]): string {
  const lines = moves.map(({ node, listed, now }) => `moved ${node} ${addressText(listed)} ${addressText(now)}\n`);
  return withChecksum(`torc addresses 1\n${lines.join('')}`);
}
