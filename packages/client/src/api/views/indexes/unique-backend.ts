/** The backend of a view with unique fields. Each write joins the view's transaction, or else runs as its own. */
import type { CallOptions } from '../../call.ts';
import type { Deadline } from '../../deadline.ts';
import { TorcError } from '../../errors.ts';
import type { OptionTable } from '../../options.ts';
import type { ScriptValue } from '../../script-value.ts';
import { Attempt, type WriteRule } from '../atomic/attempt.ts';
import { runTransaction } from '../atomic/transaction.ts';
import type { Change, KeyCommand, PendingCommand, ViewBackend } from '../backend.ts';
import { PageSizer } from '../page-sizer.ts';
import type { StoreBackend } from '../store-backend.ts';
import { CLAIM_PREFIX, writeWithClaims } from './claims.ts';
import type { Declaration } from './declaration.ts';

export class UniqueBackend implements ViewBackend {
  readonly #inner: StoreBackend | Attempt;
  readonly #rule: WriteRule;

  /** Returns `inner` itself unless a field is unique. */
  static ifNeeded(inner: StoreBackend | Attempt, declaration: Declaration | undefined): ViewBackend {
    if (declaration === undefined || declaration.uniqueFields.length === 0) return inner;
    if (!CLAIM_PREFIX.startsWith(declaration.prefix)) return new UniqueBackend(inner, declaration);
    throw new TorcError('invalid', `a view with a unique field needs a prefix that excludes the keys ${CLAIM_PREFIX}*`);
  }

  private constructor(inner: StoreBackend | Attempt, declaration: Declaration) {
    this.#inner = inner;
    this.#rule = (draft, commands) => writeWithClaims(declaration, draft, commands);
  }

  store(operation: string): StoreBackend {
    const inner: ViewBackend = this.#inner;
    return inner.store(operation);
  }

  checkArguments(call: string, args: ArrayLike<unknown>, count: number, known?: OptionTable): void {
    this.#inner.checkArguments(call, args, count, known);
  }

  deadline(options: CallOptions): Deadline {
    return this.#inner.deadline(options);
  }

  read(command: KeyCommand, options: CallOptions): Promise<ScriptValue> {
    return this.#inner.read(command, options);
  }

  readMany(keys: readonly Uint8Array[], options: CallOptions): Promise<readonly ScriptValue[]> {
    return this.#inner.readMany(keys, options);
  }

  async write(prepare: () => PendingCommand, options: CallOptions): Promise<ScriptValue> {
    const [reply = null] = await this.#writeAll(() => [prepare()], options);
    return reply;
  }

  async writeMany(prepare: () => readonly PendingCommand[], options: CallOptions): Promise<void> {
    await this.#writeAll(prepare, options);
  }

  update<R>(prepare: () => Change<R>, options: CallOptions): Promise<R> {
    return this.#atomically(prepare, options, (attempt, prepared) => attempt.updateByRule(prepared, this.#rule));
  }

  /** Like `StoreBackend.deletePages`, in batches that fit into a transaction. */
  async *deletePages(pages: AsyncIterable<readonly Uint8Array[]>, options: CallOptions): AsyncIterable<number> {
    const sizer = new PageSizer();
    for await (const keys of pages) {
      const deletes = keys.map((key): KeyCommand => ['DEL', key]);
      while (deletes.length > 0) {
        const replies = await sizer.fetch((count) => this.#writeAll(() => deletes.slice(0, count), options));
        deletes.splice(0, replies.length);
        yield replies.filter((reply) => reply === 1).length;
      }
    }
  }

  #writeAll(prepare: () => readonly PendingCommand[], options: CallOptions): Promise<readonly ScriptValue[]> {
    return this.#atomically(prepare, options, (attempt, prepared) => attempt.writeByRule(prepared, this.#rule));
  }

  #atomically<Prepared, R>(
    prepare: () => Prepared,
    options: CallOptions,
    work: (attempt: Attempt, prepare: () => Prepared) => Promise<R>,
  ): Promise<R> {
    const inner = this.#inner;
    if (inner instanceof Attempt) return work(inner, prepare);
    // Every attempt writes the arguments as they were at the call.
    const prepared = prepare();
    return runTransaction(inner, (transaction) => work(transaction.backendFor(inner), () => prepared), options);
  }
}
