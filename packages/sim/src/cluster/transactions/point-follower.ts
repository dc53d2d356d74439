/**
 * Takes recovery points of some keys, with the order of requests and the server's commands that `torc backup follow`
 * uses. It applies each point to a copy in memory, which must then equal the point's snapshot.
 */
import { ByteRange } from '@torc/base/byte-range';
import { ByteReader } from '@torc/base/byte-reader';
import { ByteWriter } from '@torc/base/byte-writer';
import { asciiBytes, latin1Text, readU32 } from '@torc/base/bytes';
import { ringPositionOf } from '@torc/base/position';
import { COLLECTION_PAGE_VALUE_TYPE, STRING } from '@torc/base/record/value-type';
import type { JointSnapshotPlan } from '@torc/server/admin/backup-plan';
import { shareContains } from '@torc/server/backup/backup-partition';
import type { BackupDigestsReply } from '@torc/server/backup/batch';
import { type CompressedBlock, unpackBlocks } from '@torc/server/backup/block';
import {
  type BackupEntry,
  isMark,
  NO_BYTES,
  PAGED_COLLECTION_ENTRY_KIND,
  PATCHED_MARK_KIND,
  readEntry,
  writeEntry,
} from '@torc/server/backup/entry';
import { type PointSource, takePoint } from '@torc/server/backup/take-point';
import { EngineKey } from '@torc/storage/key';
import { encodeRespCommand } from '@torc/wire/resp/encode-command';
import { ErrorReply, type Reply } from '@torc/wire/resp/reply';
import type { SimRandom } from '../../random.ts';
import type { ClusterWorld } from '../cluster-world.ts';
import type { SimMember } from '../sim-member.ts';
import { freeJointSnapshot, textOfValue } from './joint-snapshot-reader.ts';
import { databaseOfKey } from './key-commands.ts';

const REPLY_WITHIN_MS = 5000;

type Cursors = ReadonlyMap<number, string>;

interface TimedSnapshot {
  readonly plan: JointSnapshotPlan;
  /** The numbers of the events at which it was requested and received. */
  readonly sent: number;
  readonly replied: number;
}

export interface SimulatedPoint extends TimedSnapshot {
  /** Returns a key of the copy, as `readFromJointSnapshot` does. */
  read(key: string): string;
}

interface CopiedValue {
  last: BackupEntry | undefined;
  readonly pages: Map<number, Uint8Array>;
}

class RequestFailed extends Error {}

export class PointFollower {
  readonly #world: ClusterWorld;
  readonly #random: SimRandom;
  readonly #keys: ReadonlySet<string>;
  readonly #nextEvent: () => number;
  readonly #copy = new Map<string, CopiedValue>();
  /** The member that receives the requests, until one fails. */
  #entry: SimMember;
  #cursors: Cursors | undefined;
  #earlier: JointSnapshotPlan | undefined;

  constructor(world: ClusterWorld, random: SimRandom, keys: readonly string[], nextEvent: () => number) {
    this.#world = world;
    this.#random = random;
    this.#keys = new Set(keys);
    this.#nextEvent = nextEvent;
    this.#entry = random.pick(world.members);
  }

  /** Resolves to `undefined` after a fault. The point's snapshot is kept until the next point, or `forgetSnapshot`. */
  async take(): Promise<SimulatedPoint | undefined> {
    const taken: JointSnapshotPlan[] = [];
    try {
      const { cursor, snapshot, names } = await takePoint(this.#sourceInto(taken), this.#cursors);
      const entries = await this.#readChanges(names ?? [...this.#keys], snapshot.plan, names && this.#earlier);
      this.#apply(entries);
      this.forgetSnapshot();
      [this.#cursors, this.#earlier] = [cursor, taken.pop()];
      if (this.#world.probe.planted('point-cursor-after-snapshot')) this.#cursors = await this.#presentCursors();
      this.#world.probe.reached(names === undefined ? 'point: all keys' : 'point: changed keys');
      return { ...snapshot, read: (key) => this.#read(key) };
    } catch (error) {
      if (!(error instanceof RequestFailed)) throw error;
      this.#entry = this.#random.pick(this.#world.members);
      return undefined;
    } finally {
      for (const plan of taken) freeJointSnapshot(this.#world, plan);
    }
  }

  /** A follower that restarts has only its cursors. */
  forgetSnapshot(): void {
    if (this.#earlier !== undefined) freeJointSnapshot(this.#world, this.#earlier);
    this.#earlier = undefined;
  }

  #sourceInto(taken: JointSnapshotPlan[]): PointSource<Cursors, string, TimedSnapshot> {
    const skipsSecondRead = this.#world.probe.planted('point-names-before-snapshot');
    return {
      cursor: () => this.#presentCursors(),
      namesAfter: async (cursor) =>
        skipsSecondRead && taken.length > 0 ? { cursor, names: [] } : this.#namesAfter(cursor),
      snapshot: async () => {
        const sent = this.#nextEvent();
        const plan = JSON.parse(
          latin1Text((await this.#ask(0, ['TORC.BACKUP', 'SNAPSHOT'])) as Uint8Array),
        ) as JointSnapshotPlan;
        taken.push(plan);
        return { plan, sent, replied: this.#nextEvent() };
      },
    };
  }

  async #presentCursors(): Promise<Cursors> {
    const cursors = new Map<number, string>();
    for (const db of new Set([...this.#keys].map(databaseOfKey))) {
      const reply = await this.#ask(db, ['TORC.FEED', 'CURSOR']);
      if (reply instanceof Uint8Array) cursors.set(db, latin1Text(reply));
      else {
        await this.#ask(db, ['TORC.FEED', 'START']);
        throw new RequestFailed();
      }
    }
    return cursors;
  }

  async #namesAfter(from: Cursors): Promise<{ cursor: Cursors; names: string[] } | undefined> {
    const [cursors, names] = [new Map(from), [] as string[]];
    for (const db of from.keys()) {
      for (let isCurrent = false; !isCurrent;) {
        const reply = await this.#ask(db, ['TORC.FEED', 'READ', cursors.get(db) as string]);
        if (reply instanceof ErrorReply) return undefined;
        const [next, current, changes] = reply as [Uint8Array, number, [unknown, Uint8Array | null][]];
        if (changes.some(([, key]) => key === null)) return undefined;
        names.push(...changes.map(([, key]) => latin1Text(key as Uint8Array)).filter((key) => this.#keys.has(key)));
        cursors.set(db, latin1Text(next));
        isCurrent = current === 1;
      }
    }
    return { cursor: cursors, names };
  }

  async #readChanges(
    names: readonly string[],
    plan: JointSnapshotPlan,
    earlier: JointSnapshotPlan | undefined,
  ): Promise<BackupEntry[]> {
    const entries: BackupEntry[] = [];
    const groups = Map.groupBy(
      [...new Set(names)].sort((a, b) => databaseOfKey(a) - databaseOfKey(b) || positionOf(a) - positionOf(b)),
      (key) => `${snapshotIdOf(plan, key)} ${snapshotIdOf(earlier, key)}`,
    );
    for (const [ids, keys] of groups) {
      const [id = '', earlierId = ''] = ids.split(' ');
      const holder = this.#world.members.find(({ member }) => member?.transactions.heldSnapshots.has(id) === true);
      if (holder === undefined) throw new RequestFailed();
      const ask = (subcommand: string, ...words: (string | Uint8Array)[]): Promise<Reply> =>
        this.#ask(0, ['TORC.BACKUP', subcommand, '0', '0', ...words], holder);
      const request = new ByteWriter();
      for (const key of keys)
        writeEntry(request, { kind: STRING, db: databaseOfKey(key), number: 0, key: asciiBytes(key), value: NO_BYTES });
      const reader = latin1Text((await ask('CHANGES', id, earlierId, request.written)) as Uint8Array);
      for (let number = 0, isLast = 0; isLast === 0; number += 1) {
        [, , , isLast] = (await ask('DIGESTS', reader, String(number))) as BackupDigestsReply;
        const bytes = unpackBlocks((await ask('ENTRIES', reader, String(number))) as CompressedBlock[]);
        for (const batch = new ByteReader('changes', bytes); !batch.isDone;) entries.push(readEntry(batch));
      }
      await ask('CLOSE', reader);
    }
    return entries;
  }

  #apply(entries: readonly BackupEntry[]): void {
    let value: CopiedValue = { last: undefined, pages: new Map() };
    let isPatch = false;
    for (const entry of entries) {
      if (isMark(entry.kind)) {
        isPatch = entry.kind === PATCHED_MARK_KIND;
        if (isPatch) this.#world.probe.reached('point: a patch');
        const name = latin1Text(entry.key);
        value = (isPatch ? this.#copy.get(name) : undefined) ?? { last: undefined, pages: new Map() };
        this.#copy.set(name, value);
      } else if (entry.kind === COLLECTION_PAGE_VALUE_TYPE) value.pages.set(entry.number, entry.value);
      else if (entry.kind === STRING && isPatch) value.last = { ...entry, value: patchedString(value, entry) };
      else if (entry.kind !== PAGED_COLLECTION_ENTRY_KIND) value.last = entry;
    }
  }

  #read(name: string): string {
    const { last, pages } = this.#copy.get(name) ?? {};
    if (last === undefined) return '';
    const key = new EngineKey().pointAt(last.db, last.key, 0, last.key.length);
    return textOfValue(key, { type: last.kind, value: ByteRange.of(last.value) }, (_db, _id, number) => {
      const page = pages?.get(number);
      return page === undefined || page.length === 0 ? undefined : ByteRange.of(page);
    });
  }

  /** Throws a `RequestFailed`, except for the errors of a feed that must be started or listed again. */
  async #ask(db: number, words: readonly (string | Uint8Array)[], at: SimMember = this.#entry): Promise<Reply> {
    const { promise, resolve } = Promise.withResolvers<Reply | undefined>();
    const replies: Reply[] = [];
    const connection = at.connectRaw((reply) => {
      if (replies.push(structuredCopy(reply)) === 2) resolve(replies[1]);
    });
    for (const command of [['SELECT', String(db)], words]) connection.send(encodeRespCommand(command));
    const timer = this.#world.clock.setTimer(REPLY_WITHIN_MS, () => resolve(undefined));
    const reply = await promise;
    timer.cancel();
    connection.close();
    const isFailure = reply instanceof ErrorReply && reply.code !== 'RESYNC' && reply.code !== 'NOFEED';
    if (reply === undefined || isFailure || replies[0] instanceof ErrorReply) throw new RequestFailed();
    return reply;
  }
}

function positionOf(key: string): number {
  return ringPositionOf(asciiBytes(key), 0, key.length);
}

function snapshotIdOf(plan: JointSnapshotPlan | undefined, key: string): string {
  return plan?.shares.find((share) => shareContains(share, databaseOfKey(key), positionOf(key)))?.snapshot ?? 'none';
}

function patchedString({ last, pages }: CopiedValue, patch: BackupEntry): Uint8Array {
  const text = new Uint8Array(readU32(patch.value, 0));
  text.set(last?.value ?? NO_BYTES);
  for (const [offset, bytes] of pages) text.set(bytes, offset);
  pages.clear();
  return text;
}

/** The strings of a reply are views of a buffer that is reused. */
function structuredCopy(reply: Reply): Reply {
  if (reply instanceof Uint8Array) return reply.slice();
  return Array.isArray(reply) ? reply.map(structuredCopy) : reply;
}
