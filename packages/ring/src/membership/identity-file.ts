/**
 * The `identity` file of a data directory: the node and cluster that it belongs to, and the boot count
 * (`docs/internals/formats/identity.md`). It is plain text, so that it can be read without special tools.
 */
import { assert } from '@torc/base/assert';
import { asciiBytes } from '@torc/base/bytes';
import { DamageError } from '@torc/base/errors';
import type { Disk } from '@torc/base/ports/disk';
import {
  readSmallText,
  replaceSmallFile,
  requireKnownFileFormatVersion,
  withChecksum,
} from '@torc/node/documents/small-file';

export const IDENTITY_FILE = 'identity';

export interface DirectoryIdentity {
  readonly clusterId: string;
  /** The node's name in the topology. */
  readonly node: string;
  readonly actor: number;
  /** The boot number. It is durably incremented at the very beginning of each start. */
  readonly boot: number;
}

const MAX_BYTES = 512;
const FORM =
  /^torc identity 1\ncluster ([!-~]{1,64})\nnode ([!-~]{1,64})\nactor ([1-9]\d{0,9})\nboot ([1-9]\d{0,15})\nsum ([\da-f]{8})\n$/;

/** Returns `undefined` if the directory belongs to no cluster. Throws a `DamageError` if the file is malformed. */
export function readIdentity(disk: Disk): DirectoryIdentity | undefined {
  const text = readSmallText(disk, IDENTITY_FILE, MAX_BYTES);
  if (text === undefined) return undefined;
  requireKnownFileFormatVersion(IDENTITY_FILE, text, 1);
  const [, clusterId = '', node = '', actor = '', boot = '', sum] = FORM.exec(text) ?? [];
  const identity = { clusterId, node, actor: Number(actor), boot: Number(boot) };
  if (sum === undefined || textOf(identity) !== text) {
    throw new DamageError(IDENTITY_FILE, 0, 'the file is malformed, or its checksum is wrong');
  }
  return identity;
}

/** Resolves when the file is durable. */
export function writeIdentity(disk: Disk, identity: DirectoryIdentity): Promise<void> {
  const text = textOf(identity);
  assert(FORM.test(text), 'an identity must have printable names and positive numbers');
  return replaceSmallFile(disk, IDENTITY_FILE, asciiBytes(text));
}

function textOf({ clusterId, node, actor, boot }: DirectoryIdentity): string {
  return withChecksum(`torc identity 1\ncluster ${clusterId}\nnode ${node}\nactor ${actor}\nboot ${boot}\n`);
}
