/**
 * The body of the peer message `changed-keys`: a sequence of entries. Numbers are varints.
 *
 *     entry  kind | node | count | key length | key
 *
 * `kind` is 0 for a key that a script has read, and the database number plus 1 for a changed key. `node` and `count`
 * identify the forwarded request that read or changed the key, and are both 0 if there is none.
 */
import { ByteReader } from '@torc/base/byte-reader';
import type { ByteWriter } from '@torc/base/byte-writer';
import { copyBytes } from '@torc/base/bytes';
import type { RequestId } from '@torc/cluster/replication/messages';
import type { KeyBytes } from '@torc/node/tracking/key-changes';

/** The database number that marks an entry as a script's read. */
export const SCRIPT_READ = -1;

export function writeEntry(writer: ByteWriter, db: number, key: KeyBytes, request: RequestId | undefined): void {
  const { bytes, start, end } = key;
  writer.varint(db + 1);
  writer.varint(request?.node ?? 0);
  writer.varint(request?.count ?? 0);
  writer.varint(end - start);
  const at = writer.grow(end - start);
  copyBytes(bytes, start, end, writer.bytes, at);
}

/** A cursor over the entries of a body. Its `bytes`, `start` and `end` locate the current entry's key. */
export class EntryReader implements KeyBytes {
  readonly bytes: Uint8Array;
  start = 0;
  end = 0;
  db = 0;
  node = 0;
  count = 0;
  readonly #reader: ByteReader;

  constructor(body: Uint8Array) {
    this.bytes = body;
    this.#reader = new ByteReader('a list of changed keys', body);
  }

  /** Returns false at the end. Throws a `CodecError` if the entry is malformed. */
  next(): boolean {
    const reader = this.#reader;
    if (reader.isDone) return false;
    this.db = reader.varint() - 1;
    this.node = reader.varint();
    this.count = reader.varint();
    this.start = reader.take(reader.varint());
    this.end = reader.at;
    return true;
  }
}
