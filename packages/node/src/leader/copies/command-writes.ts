/** What a command wrote, as bytes of the log: cut out of the open batch, which has it anyway. */
import { readU32 } from '@torc/base/bytes';
import type { Changes } from '@torc/cluster/leader/changes';
import { ENTRY_HEADER_BYTES, ENTRY_WHOLE } from '@torc/storage/commit-log/entry';
import type { Engine } from '@torc/storage/engine';
import { FIRST_SYSTEM_BUCKET } from '@torc/storage/key';
import { ChangeWriter } from './change-list.ts';

export class CommandWrites {
  readonly #engine: Engine;
  #batch = 0;
  #fromBytes = 0;
  #isUnderWay = false;
  /** What a batch has that was written in the middle of the command. */
  readonly #earlier: Uint8Array[] = [];

  constructor(engine: Engine) {
    this.#engine = engine;
    engine.beforeBatch(() => this.#cut());
  }

  begin(): void {
    this.#isUnderWay = true;
    if (this.#earlier.length > 0) this.#earlier.length = 0;
    this.#goOn();
  }

  /** Valid until the open batch is written. */
  written(): Changes | undefined {
    this.#isUnderWay = false;
    const last = this.#sinceBegin();
    if (this.#earlier.length === 0) return last;
    const all = new ChangeWriter();
    for (const part of [...this.#earlier.splice(0), ...(last === undefined ? [] : [last])]) all.list(part);
    return all.written;
  }

  #cut(): void {
    if (!this.#isUnderWay) return;
    const part = this.#sinceBegin();
    if (part !== undefined) this.#earlier.push(part.slice());
    this.#goOn();
  }

  #goOn(): void {
    this.#batch = this.#engine.openBatch;
    this.#fromBytes = this.#engine.openBytes;
  }

  #sinceBegin(): Changes | undefined {
    const from = this.#engine.openBatch === this.#batch ? this.#fromBytes : 0;
    if (this.#engine.openBytes === from) return undefined;
    return ofClients(this.#engine.log.open.since(from));
  }
}

/** Without the engine's own numbers and the records of system buckets. Nearly always that is all of it. */
function ofClients(entries: Uint8Array): Changes | undefined {
  let own = entries;
  let kept = 0;
  for (let at = 0; at < entries.length; ) {
    const head = readU32(entries, at);
    const keyAt = at + ENTRY_HEADER_BYTES;
    const end = keyAt + (head & 0xffffff) + readU32(entries, at + 4);
    const bucket = ((entries[keyAt] as number) << 8) | (entries[keyAt + 1] as number);
    if (((head >>> 24) & 0x0f) === ENTRY_WHOLE && bucket < FIRST_SYSTEM_BUCKET) {
      if (kept < at && own === entries) own = entries.slice();
      if (kept < at) own.copyWithin(kept, at, end);
      kept += end - at;
    }
    at = end;
  }
  if (kept === entries.length) return entries;
  return kept === 0 ? undefined : own.subarray(0, kept);
}
