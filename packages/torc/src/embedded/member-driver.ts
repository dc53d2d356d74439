/** A store over a member of a ring in this process: each call goes to the leader of its key. */
import { randomBytes } from 'node:crypto';
import { reasonOf } from '@torc/base/errors';
import type { Call } from '@torc/client/api/call';
import type { Applied, Reading, Resolution, StoreDriver, WriteHow } from '@torc/client/api/driver';
import { TorcError, UnknownOutcome } from '@torc/client/api/errors';
import { idText } from '@torc/client/api/ids';
import type { Bucket } from '@torc/node/bucket';
import type { Level } from '@torc/node/api/ring-api';
import type { Member } from '@torc/node/membership/member';
import type { ProgramDoor } from '@torc/server/resp/program-door';
import { failed, thrown } from './failures.ts';
import { LedCalls } from './led-calls.ts';
import type { OpenCalls } from './open-calls.ts';

/** Keys asked of a page of a scan. */
const PAGE_KEYS = 512;
const DEFAULT_LEVEL: Level = 'quorum';

/** The member as it is now: another one after a restart. */
export interface Incarnation {
  readonly member: Member;
  readonly door: ProgramDoor;
  readonly calls: OpenCalls;
}

export class MemberDriver implements StoreDriver {
  readonly #bucket: Bucket;
  readonly #now: () => Incarnation;

  /** `now` throws `closed` while the node is down. */
  constructor(bucket: Bucket, now: () => Incarnation) {
    this.#bucket = bucket;
    this.#now = now;
  }

  read(key: Uint8Array, call: Call): Promise<Reading> {
    return this.#at(call, (_member, led) => led.read(key, call));
  }

  write(key: Uint8Array, value: Uint8Array, how: WriteHow, call: Call): Promise<Applied> {
    // With an id `resolve` can find out about a write whose outcome is unknown.
    const id = how.id ?? Buffer.from(randomBytes(8).toString('hex'));
    call.id = idText(id);
    return this.#at(call, (member, led) => {
      this.#requireShort(member, key);
      return led.write(key, value, { ...how, id }, call);
    });
  }

  remove(key: Uint8Array, call: Call): Promise<boolean> {
    return this.#at(call, (member, led) => {
      this.#requireShort(member, key);
      return led.remove(key, call);
    });
  }

  async *pages(prefix: Uint8Array, beginCall: () => Call): AsyncGenerator<readonly Uint8Array[], void, undefined> {
    let cursor = 0;
    do {
      const call = beginCall();
      const from = cursor;
      const page = await call.run(() =>
        this.#at(call, async (member) => {
          const { level = DEFAULT_LEVEL, deadlineMs } = call;
          const ask = { bucket: this.#bucket.db, cursor: from, count: PAGE_KEYS, level, deadlineMs };
          const outcome = await member.scans.page(ask);
          if (outcome.outcome === 'rejected') throw failed(outcome);
          return outcome;
        }),
      );
      cursor = page.cursor;
      const keys = page.keys.filter((key) => prefix.every((byte, at) => key[at] === byte));
      if (keys.length > 0) yield keys;
    } while (cursor !== 0);
  }

  resolve(key: Uint8Array, id: string, call: Call): Promise<Resolution> {
    return this.#at(call, (_member, led) => led.resolve(key, id, call));
  }

  /** The node is its cluster's to close. */
  close(): Promise<void> {
    return Promise.resolve();
  }

  #requireShort(member: Member, key: Uint8Array): void {
    const { keyBytes } = member.node.limits;
    if (key.length > keyBytes)
      throw new TorcError('invalid', `a key has at most ${keyBytes} bytes: nothing was written`);
  }

  async #at<T>(call: Call, work: (member: Member, led: LedCalls) => Promise<T>): Promise<T> {
    const { member, calls, door } = this.#now();
    const led = new LedCalls(door, this.#bucket.db);
    try {
      return await calls.answered(work(member, led));
    } catch (error) {
      const isOpen = error instanceof TorcError && error.code === 'closed' && call.isWrite && call.mayHaveBegun;
      if (isOpen)
        throw new UnknownOutcome(call.id, `${reasonOf(error.message)}: the write may be there or not`, {
          cause: error,
        });
      throw thrown(error, call);
    }
  }
}
