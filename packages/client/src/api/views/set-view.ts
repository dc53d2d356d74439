/** Typed access to a set of strings. */
import type { Transaction } from './atomic/transaction.ts';
import { CALL_OPTIONS, type CallOptions } from '../call.ts';
import type { ViewBackend } from './backend.ts';
import { nameBytes } from './command-words.ts';
import { listIn, textIn } from './replies.ts';
import { CollectionView } from './collection-view.ts';

/** A set of strings under one key, created by `Store.set`. Members are stored as plain text. */
export class SetView<Member extends string = string> extends CollectionView {
  /** @internal */
  constructor(backend: ViewBackend, key: string) {
    super(backend, key, 'SCARD');
  }

  /** Adds a member, and returns whether it is new. */
  async add(member: Member, options: CallOptions = {}): Promise<boolean> {
    this.backend.checkArguments('add', arguments, 1, CALL_OPTIONS);
    return (await this.write('SADD', () => [nameBytes('member', member)], options)) === 1;
  }

  async has(member: Member, options: CallOptions = {}): Promise<boolean> {
    this.backend.checkArguments('has', arguments, 1, CALL_OPTIONS);
    return (await this.read('SISMEMBER', [nameBytes('member', member)], options)) === 1;
  }

  /** Removes a member, and returns whether it existed. */
  async delete(member: Member, options: CallOptions = {}): Promise<boolean> {
    this.backend.checkArguments('delete', arguments, 1, CALL_OPTIONS);
    return (await this.write('SREM', () => [nameBytes('member', member)], options)) === 1;
  }

  /** Returns all members in one reply, in no particular order. Use `values` for a large set. */
  async getAll(options: CallOptions = {}): Promise<Member[]> {
    this.backend.checkArguments('getAll', arguments, 0, CALL_OPTIONS);
    return listIn(await this.read('SMEMBERS', [], options)).map(textIn) as Member[];
  }

  /** Iterates over the members in no particular order, one page at a time. */
  async *values(options: CallOptions = {}): AsyncGenerator<Member, void, undefined> {
    this.backend.checkArguments('values', arguments, 0, CALL_OPTIONS);
    for await (const page of this.pages('SSCAN', options)) yield* page.map(textIn) as Member[];
  }

  /** Returns this view as a part of a transaction. */
  in(transaction: Transaction): Omit<SetView<Member>, 'values' | 'in'> {
    this.backend.checkArguments('in', arguments, 1);
    return new SetView<Member>(transaction.backendFor(this.backend), this.key);
  }
}
