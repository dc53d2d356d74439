/** Runs the commands of simulated clients on a node's records, as the RESP server runs those of real clients. */
import { asciiBytes } from '@torc/base/bytes';
import { DamageError, DiskError, Refusal } from '@torc/base/errors';
import type { VersionVector } from '@torc/base/record/version-vector';
import type { TorcRecord } from '@torc/base/record/record';
import type { Keyspace } from '@torc/node/store/keyspace';
import type { CommandResult, CommandRunner } from '@torc/node/request';
import type { TorcNode } from '@torc/node/node';
import { NextVersion, ReadView } from '@torc/node/store/views';
import { EngineKey } from '@torc/storage/key';
import { NeedsDisk } from '@torc/storage/read/needs-disk';
import { SIBLINGS_DB, type BucketKey } from './buckets.ts';

export interface SimCommand extends BucketKey {
  /** `swap` returns the old value; `increment` returns the new one. */
  readonly kind: 'read' | 'write' | 'swap' | 'compare-and-set' | 'increment';
  /** A read or write that may be served without a leader, if its level allows that. */
  readonly isPlain: boolean;
  /** A write without a value deletes. */
  readonly value?: string | undefined;
  readonly expected?: string | undefined;
  readonly context?: VersionVector | undefined;
  readonly expiresAtMs?: number | undefined;
  /** A second key in the same slot. It is read and written together with the first, so both always hold the same. */
  readonly twin?: string | undefined;
}

export interface SimReply {
  /** The live values that were returned: at most one in a `latest` bucket. */
  readonly values: readonly string[];
  readonly context?: VersionVector | undefined;
  /** Why nothing was done. */
  readonly code?: string;
}

export const CONDITION_FAILED = 'condition-failed';

export function textOf(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('latin1');
}

/** The values that a read of this record returns, if none of them has expired. */
export function valuesIn(db: number, record: TorcRecord | undefined): readonly string[] {
  const versions = record?.siblings.slice(0, db === SIBLINGS_DB ? undefined : 1) ?? [];
  return versions.filter(({ tombstone }) => tombstone !== true).map(({ value }) => textOf(value));
}

/** Reads a node's own copy of a key, blocking for the disk if need be. */
export function recordAt(node: TorcNode, { db, key }: BucketKey): TorcRecord | undefined {
  return node.withLoaded(() => node.keyspace.record(db, asciiBytes(key), 0, key.length));
}

export class SimRunner implements CommandRunner {
  readonly #node: TorcNode;
  readonly #view = new ReadView();
  /** Commands whose keys were loaded for their next try. */
  readonly #loaded = new WeakSet<Uint8Array>();
  #pendingBatch = 0;

  constructor(node: TorcNode) {
    this.#node = node;
  }

  hintableKeys(body: Uint8Array): readonly EngineKey[] | undefined {
    const { db, key, isPlain } = JSON.parse(textOf(body)) as SimCommand;
    return isPlain ? [new EngineKey().aim(db, asciiBytes(key), 0, key.length)] : undefined;
  }

  run(body: Uint8Array, records: Keyspace = this.#node.keyspace): CommandResult | Promise<void> {
    const node = this.#node;
    const command = JSON.parse(textOf(body)) as SimCommand;
    const keys = [command.key, command.twin ?? []].flat().map((key) => asciiBytes(key));
    const perform = (): SimReply => this.#perform(records, command, keys);
    let reply: SimReply;
    this.#pendingBatch = 0;
    try {
      reply = this.#loaded.delete(body) ? node.withLoaded(perform) : perform();
    } catch (error) {
      if (error instanceof NeedsDisk) {
        this.#loaded.add(body);
        // The next try meets a failed read itself.
        return node
          .load(keys.map((key) => new EngineKey().aim(command.db, key, 0, key.length)))
          .catch((failure: unknown) => void codeOf(failure));
      }
      reply = { values: [], code: codeOf(error) };
    }
    const pendingBatch = this.#pendingBatch > node.agreedBatch ? this.#pendingBatch : 0;
    return { reply: asciiBytes(JSON.stringify(reply)), pendingBatch, isForeseen: command.kind === 'write' };
  }

  #perform(records: Keyspace, command: SimCommand, keys: readonly Uint8Array[]): SimReply {
    const { db, kind } = command;
    if (kind !== 'read') records.prepare();
    const found = keys.map((key) => this.#read(records, db, key));
    // Twins that differ give a value that nobody wrote, which the checker reports.
    const old = new Set(found).size === 1 ? found[0] : `torn(${found.join()})`;
    const values = old === undefined ? [] : [old];
    if (kind === 'read') {
      const record = records.record(db, asciiBytes(command.key), 0, command.key.length);
      return { values: db === SIBLINGS_DB ? valuesIn(db, record) : values, context: record?.vector };
    }
    if (kind === 'compare-and-set' && old !== command.expected) return { values: [], code: CONDITION_FAILED };
    const value = kind === 'increment' ? String(Number(old ?? 0) + 1) : command.value;
    this.#write(records, { ...command, value }, keys);
    return { values: kind === 'increment' ? [String(value)] : kind === 'swap' ? values : [] };
  }

  #read(records: Keyspace, db: number, key: Uint8Array): string | undefined {
    const view = this.#view;
    const isLive = records.read(db, key, 0, key.length, view);
    this.#pendingBatch = Math.max(this.#pendingBatch, view.pendingBatch);
    return isLive ? textOf(view.bytes.subarray(view.valueStart, view.valueEnd)) : undefined;
  }

  #write(records: Keyspace, { db, value, expiresAtMs = 0, context }: SimCommand, keys: readonly Uint8Array[]): void {
    const next = new NextVersion().deletion();
    if (value !== undefined) next.value(asciiBytes(value), 0, value.length, expiresAtMs);
    const write = (): void => {
      for (const key of keys) {
        if ((value ?? context) !== undefined) records.write(db, key, 0, key.length, next, context);
        else if (!records.remove(db, key, 0, key.length)) continue;
        this.#pendingBatch = this.#node.openBatch;
      }
    };
    this.#node.withLoaded(keys.length === 1 ? write : () => void records.atomically(write));
  }
}

function codeOf(error: unknown): string {
  if (error instanceof Refusal) return error.code;
  if (error instanceof DamageError || error instanceof DiskError) return 'damaged';
  throw error;
}
