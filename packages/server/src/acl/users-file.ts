/**
 * Defines the shared document `users`. Its file holds the ACL users. It also holds digests of the ACL file and of
 * `requirepass` as they were last imported, which peers do not receive. See `docs/internals/formats/users.md`.
 */
import { CodecError } from '@torc/base/errors';
import type { DocumentDefinition } from '@torc/node/documents/shared-document';
import { EMPTY_STORED_USERS, withUsersDocument } from './settings-import.ts';
import { mergeUsers, parseUsersDocument, serializeUsersDocument, type UsersDocument } from './users-document.ts';

export const USERS_FILE = 'users';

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

/** `configured` are the users in the node's settings, which a merge may stop withholding. */
export function usersDefinitionOf(configured: UsersDocument = new Map()): DocumentDefinition<StoredUsers> {
  return {
    name: USERS_FILE,
    empty: EMPTY_STORED_USERS,
    wire: {
      encode: ({ document }) => Buffer.from(serializeUsersDocument(document), 'latin1'),
      decode: (bytes) => ({
        ...EMPTY_STORED_USERS,
        document: parseUsersDocument(Buffer.from(bytes).toString('latin1')),
      }),
    },
    fileBody: { encode: encodeFileBody, decode: decodeFileBody },
    merge(own, other) {
      const document = mergeUsers(own.document, other.document);
      return document === own.document ? own : withUsersDocument(own, document, configured);
    },
    // A node without users serves every client, so not even `--salvage` discards the file.
    onDamage: 'refuse',
    damageDetail: 'the list of users is invalid',
    // Revoking a password must not wait for free space on the disk.
    peerChanges: 'at-once',
  };
}

function decodeFileBody(bytes: Uint8Array): StoredUsers {
  const text = Buffer.from(bytes).toString('latin1');
  const end = /^(aclfile|requirepass) /m.exec(text)?.index ?? text.length;
  const marked = text.slice(end);
  const rest = marked.replaceAll(new RegExp(`^(\\w+ )${WITHHELD}`, 'gm'), '$1');
  const file = [...rest.matchAll(/^aclfile (\w+) (.+)$/gm)].map(
    ([, digest = '', name = '']) => [name, digest] as const,
  );
  const imported = { file: new Map(file), requirepass: /^requirepass (\w+)$/m.exec(rest)?.[1] };
  const document = parseUsersDocument(text.slice(0, end));
  const stored = { document, imported, ...(rest !== marked && { isWithheld: true }) };
  if (!encodeFileBody(stored).equals(bytes)) throw new CodecError('malformed digest in the users file');
  return stored;
}

function encodeFileBody({ document, imported: { file, requirepass }, isWithheld }: StoredUsers): Buffer {
  const prefix = isWithheld === true ? WITHHELD : '';
  const lines = [...file].map(([name, digest]) => `aclfile ${prefix}${digest} ${name}\n`);
  if (requirepass !== undefined) lines.push(`requirepass ${prefix}${requirepass}\n`);
  return Buffer.from(serializeUsersDocument(document) + lines.join(''), 'latin1');
}
