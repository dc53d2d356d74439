/**
 * Reads and writes the file `users` in the data directory. The file holds the ACL users. It also holds digests of the
 * ACL file and of `requirepass` as they were last imported. See `docs/internals/formats/users.md`.
 */
import { crc32c } from '@torc/base/crc32c';
import { CodecError, DamageError } from '@torc/base/errors';
import type { Disk } from '@torc/base/ports/disk';
import { readSmallFile, replaceSmallFile } from '@torc/node/membership/small-file';
import { serializeUsersDocument, parseUsersDocument, type UsersDocument } from './users-document.ts';

export const USERS_FILE = 'users';

/** Maximum size of the file. The limits on users keep a valid file far below it. */
const MAX_BYTES = 32 * 1024 * 1024;

/** The prefix of every digest while `StoredUsers.isWithheld` is set. */
const WITHHELD = 'withheld_';

/**
 * Digests of the ACL file and of `requirepass`, taken when they were last imported into the stored users. At the next
 * startup, a setting is imported again only if its digest has changed.
 */
export interface AclSettingsDigests {
  /** The digest of each user's rules in the ACL file. */
  readonly file: ReadonlyMap<string, string>;
  readonly requirepass: string | undefined;
}

export interface StoredUsers {
  readonly document: UsersDocument;
  readonly imported: AclSettingsDigests;
  /** Whether the settings in `imported` were kept out of the document, because the node was joining a ring. */
  readonly isWithheld?: boolean;
}

/** Returns `undefined` if the file does not exist. Throws a `DamageError` if it is invalid. */
export function readUsersFile(disk: Disk): StoredUsers | undefined {
  const bytes = readSmallFile(disk, USERS_FILE, MAX_BYTES);
  return bytes && decodeUsersFile(bytes);
}

export function decodeUsersFile(bytes: Uint8Array): StoredUsers {
  try {
    const stored = parse(Buffer.from(bytes).toString('latin1'));
    if (bytesOf(stored).equals(bytes)) return stored;
  } catch (error) {
    if (!(error instanceof CodecError)) throw error;
  }
  throw new DamageError(USERS_FILE, 0, 'the list of users is invalid');
}

/** Resolves when the file is durable. */
export function writeUsersFile(disk: Disk, stored: StoredUsers): Promise<void> {
  return replaceSmallFile(disk, USERS_FILE, bytesOf(stored), { isSecret: true });
}

function parse(text: string): StoredUsers {
  const end = text.search(/^(aclfile|requirepass|sum) /m);
  const marked = text.slice(end);
  const rest = marked.replaceAll(new RegExp(`^(\\w+ )${WITHHELD}`, 'gm'), '$1');
  const file = [...rest.matchAll(/^aclfile (\w+) (.+)$/gm)].map(
    ([, digest = '', name = '']) => [name, digest] as const,
  );
  const imported = { file: new Map(file), requirepass: /^requirepass (\w+)$/m.exec(rest)?.[1] };
  return { document: parseUsersDocument(text.slice(0, end)), imported, ...(rest !== marked && { isWithheld: true }) };
}

function bytesOf({ document, imported: { file, requirepass }, isWithheld }: StoredUsers): Buffer {
  const prefix = isWithheld === true ? WITHHELD : '';
  const lines = [...file].map(([name, digest]) => `aclfile ${prefix}${digest} ${name}\n`);
  if (requirepass !== undefined) lines.push(`requirepass ${prefix}${requirepass}\n`);
  const body = Buffer.from(serializeUsersDocument(document) + lines.join(''), 'latin1');
  const sum = crc32c(body, 0, body.length).toString(16).padStart(8, '0');
  return Buffer.concat([body, Buffer.from(`sum ${sum}\n`)]);
}
