/** Calls on a member of a ring whose partitions have leaders: asked as a client's are, by way of a door in this process. */
import { answerOf, appliedOf, readingOf, removedOf, resolutionOf } from '@torc/client/ring/answers';
import { getRequest, putRequest, resolveRequest } from '@torc/client/ring/requests';
import type { Call } from '@torc/client/api/call';
import type { Applied, Reading, Resolution, WriteHow } from '@torc/client/api/driver';
import type { ProgramDoor } from '@torc/server/resp/program-door';

/** The ring's answer comes before the call ends: it says more than that there was none in time. */
const EARLIER_MS = 20;

type Words = Parameters<ProgramDoor['ask']>[0];
type Reply = Awaited<ReturnType<ProgramDoor['ask']>>;

export class LedCalls {
  readonly #door: ProgramDoor;
  readonly #db: number;

  constructor(door: ProgramDoor, db: number) {
    this.#door = door;
    this.#db = db;
  }

  read(key: Uint8Array, call: Call): Promise<Reading> {
    return this.#asked(call, [...getRequest(key, undefined), 'MET'], readingOf);
  }

  write(key: Uint8Array, value: Uint8Array, how: WriteHow, call: Call): Promise<Applied> {
    return this.#asked(call, [...putRequest(key, value, how, undefined), 'MET'], appliedOf);
  }

  remove(key: Uint8Array, call: Call): Promise<boolean> {
    return this.#asked(call, ['DEL', key], removedOf);
  }

  resolve(key: Uint8Array, id: string, call: Call): Promise<Resolution> {
    return this.#asked(call, resolveRequest(key, id, undefined), resolutionOf);
  }

  async #asked<T>(call: Call, words: Words, read: (reply: Reply) => T): Promise<T> {
    const { deadlineMs, leftMs, level = 'quorum' } = call;
    call.mayHaveBegun = call.isWrite;
    const earlierMs = Math.min(EARLIER_MS, leftMs / 2);
    const reply = await this.#door.ask(words, { db: this.#db, level, deadlineMs: deadlineMs - earlierMs });
    return answerOf(reply, call, read);
  }
}
