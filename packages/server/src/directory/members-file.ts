/**
 * The file `cluster/members`: the founders' list, and the name of the member that owns the data directory. It is
 * written before the node uses the list and never changes, so a restart needs no other node. See
 * `docs/internals/formats/members.md`.
 */
import { join } from 'node:path';
import { type Advice, SERVER_ADVICE } from '@torc/base/advice';
import { asciiBytes } from '@torc/base/bytes';
import { DamageError, fallbackOn } from '@torc/base/errors';
import type { Disk } from '@torc/base/ports/disk';
import { MembershipError } from '@torc/ring/membership/enrol';
import {
  readSmallText,
  replaceSmallFile,
  requireKnownFileFormatVersion,
  withChecksum,
} from '@torc/node/documents/small-file';
import { readTextOrEmpty } from '../process/text-file.ts';
import {
  validateMemberList,
  memberText,
  MAX_MEMBERS,
  parseMember,
  PeerListError,
  type PeerListEntry,
} from '../settings/peer-list.ts';

export const MEMBERS_FILE = 'cluster/members';

const LONGEST_LINE = 640;
const MAX_BYTES = (MAX_MEMBERS + 3) * LONGEST_LINE;
const FORM = /^torc members 1\nnode (\S+)\n((?:member \S+\n)+)sum [\da-f]{8}\n$/;

export interface StoredMembers {
  /** The name of the member that this data directory belongs to. */
  readonly node: string;
  readonly members: readonly PeerListEntry[];
}

/** Returns `undefined` if the file does not exist. Throws a `DamageError` if it is invalid. */
export function readMembers(disk: Disk): StoredMembers | undefined {
  const text = readSmallText(disk, MEMBERS_FILE, MAX_BYTES);
  if (text === undefined) return undefined;
  requireKnownFileFormatVersion(MEMBERS_FILE, text, 1);
  const [, node = '', lines = ''] = FORM.exec(text) ?? [];
  const stored = { node, members: listOf(lines) };
  if (stored.members.every((member) => member.node !== node) || textOf(stored) !== text) {
    throw new DamageError(
      MEMBERS_FILE,
      0,
      'the member list is invalid; start the node with --node and --peers to run without this file',
    );
  }
  return stored;
}

/**
 * Throws if the data directory contains a member list, to keep a standalone node from using the directory. Such a
 * directory belongs to a node that was accepted into a ring, but stopped before it first ran as a member. That node
 * could never join its ring if standalone data were written to the directory.
 */
export function requireNoMembersFile(disk: Disk, advice: Advice = SERVER_ADVICE): void {
  const stored = readMembers(disk);
  if (stored === undefined) return;
  const remedy = advice.memberDirectory('its original flags (--join, or --bootstrap and --expect)');
  throw new MembershipError(
    `the directory belongs to ${stored.node}, one of ${stored.members.length} ring members: ${remedy}`,
  );
}

/**
 * If the data directory belongs to a node that created its ring alone, returns that node's name. Such a node may still
 * be started with the flags of a standalone node.
 *
 * Does not lock the directory. Returns `undefined` if the directory is unreadable; that error is reported later, when
 * the node opens it.
 */
export function readNodeNameIfSoleRingFounder(directory: string): string | undefined {
  const [, node, lines] = FORM.exec(readTextOrEmpty(join(directory, MEMBERS_FILE))) ?? [];
  return listOf(lines ?? '').length === 1 ? node : undefined;
}

/** Resolves when the file is durable. */
export function writeMembers(disk: Disk, stored: StoredMembers): Promise<void> {
  return replaceSmallFile(disk, MEMBERS_FILE, asciiBytes(textOf(stored)));
}

/** Parses the `member` lines of the file. Returns an empty list if they are invalid. */
function listOf(lines: string): readonly PeerListEntry[] {
  const entries = lines.split('\n').slice(0, -1);
  return fallbackOn([PeerListError], [], () =>
    validateMemberList(entries.map((line) => parseMember(line.slice('member '.length)))),
  );
}

function textOf({ node, members }: StoredMembers): string {
  const lines = members.map((member) => `member ${memberText(member)}\n`).join('');
  return withChecksum(`torc members 1\nnode ${node}\n${lines}`);
}
