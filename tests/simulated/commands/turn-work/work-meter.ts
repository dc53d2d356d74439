/**
 * Counts the primitive operations of each event-loop turn in a `RespWorld`: moves of tree cursors, accesses to keys,
 * values written to replies, and a few more. It wraps their methods, so only one meter may exist at a time.
 *
 * Each operation also takes virtual CPU time, so that the node's time budgets work as in production. The application of
 * a write set is not counted, because it is atomic and therefore always one turn.
 */
import { Cursor } from '@torc/collections/tree/cursor';
import { EditQueue } from '@torc/collections/tree/edit-queue';
import { Call } from '@torc/commands/call';
import { YieldPacer } from '@torc/commands/slicing/yield-pacer';
import { JsonText } from '@torc/json/text';
import { Keyspace } from '@torc/node/store/keyspace';
import { WriteSet } from '@torc/node/store/write-set';
import type { SimClock } from '@torc/sim/clock';
import { EngineKey } from '@torc/storage/key';
import { ReplyBuffer } from '@torc/wire/resp/reply-buffer';

const OPERATION_MS = 0.001;

type Method = (this: unknown, ...args: unknown[]) => unknown;

const COUNTED: readonly (readonly [prototype: object, methods: readonly string[]])[] = [
  [Cursor.prototype, ['find', 'findUnsorted', 'seekRank', 'next', 'previous']],
  [EditQueue.prototype, ['put', 'delete']],
  [Keyspace.prototype, ['read', 'openCollection', 'write', 'update', 'remove']],
  // Each record that a walk or a listing of keys passes.
  [EngineKey.prototype, ['pointAtEncoded']],
  [ReplyBuffer.prototype, ['null', 'nullArray', 'integer', 'bulk', 'byteString']],
  // Each value that a scan of a JSON document passes.
  [JsonText.prototype, ['spend']],
  [Call.prototype, ['isWord']],
  // The only trace of work that touches no structure, such as the hashing of PFADD.
  [YieldPacer.prototype, ['shouldYield']],
];

export interface WorkCounts {
  total: number;
  /** The number of operations in the turn that had the most. */
  longestTurn: number;
}

export class WorkMeter {
  readonly #clock: SimClock;
  readonly #restorations: (() => void)[] = [];
  #work: WorkCounts = { total: 0, longestTurn: 0 };
  #inTurn = 0;
  #cpuMs = 0;
  #isApplying = false;

  constructor(clock: SimClock) {
    this.#clock = clock;
    clock.cpuMs = () => this.#cpuMs;
    const count = (): void => this.#count();
    for (const [prototype, methods] of COUNTED) {
      for (const name of methods) this.#wrap(prototype, name, count, () => {});
    }
    const applying = (isApplying: boolean) => (): void => void (this.#isApplying = isApplying);
    this.#wrap(WriteSet.prototype, 'apply', applying(true), applying(false));
  }

  /** Returns the work since the last call. */
  take(): WorkCounts {
    const work = this.#work;
    this.#work = { total: 0, longestTurn: 0 };
    return work;
  }

  close(): void {
    for (const restore of this.#restorations) restore();
  }

  #count(): void {
    if (this.#isApplying) return;
    if (this.#inTurn === 0) this.#clock.onTurnEnd(() => (this.#inTurn = 0));
    this.#inTurn += 1;
    this.#work.total += 1;
    this.#work.longestTurn = Math.max(this.#work.longestTurn, this.#inTurn);
    this.#cpuMs += OPERATION_MS;
    this.#clock.block(OPERATION_MS);
  }

  #wrap(prototype: object, name: string, before: () => void, after: () => void): void {
    const methods = prototype as Record<string, Method | undefined>;
    const original = methods[name];
    if (original === undefined) throw new Error(`${prototype.constructor.name} has no method ${name}`);
    methods[name] = function (...args): unknown {
      before();
      try {
        return original.apply(this, args);
      } finally {
        after();
      }
    };
    this.#restorations.push(() => (methods[name] = original));
  }
}
