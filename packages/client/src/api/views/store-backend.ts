/** Runs the commands of typed views on a store, each as one call with its own timeout. */
import { bytesToMapKey } from '../bytes.ts';
import type { CallOptions } from '../call.ts';
import { Retries } from '../retries.ts';
import type { ScriptValue } from '../script-value.ts';
import type { StoreCalls } from '../store-calls.ts';
import type { Change, KeyCommand, ViewBackend } from './backend.ts';
import { conditionalSet } from './command-words.ts';
import { bytesIn, listIn } from './replies.ts';

export class StoreBackend implements ViewBackend {
  readonly calls: StoreCalls;

  constructor(calls: StoreCalls) {
    this.calls = calls;
  }

  store(): StoreBackend {
    return this;
  }

  read(command: KeyCommand, options: CallOptions): Promise<ScriptValue> {
    return this.calls.send('read', command[1], command, options);
  }

  async readMany(keys: readonly Uint8Array[], options: CallOptions): Promise<readonly ScriptValue[]> {
    return keys[0] === undefined ? [] : listIn(await this.calls.send('read', keys[0], ['MGET', ...keys], options));
  }

  write(prepare: () => KeyCommand | Promise<KeyCommand>, options: CallOptions): Promise<ScriptValue> {
    const command = prepare();
    if (command instanceof Promise) return command.then((ready) => this.write(() => ready, options));
    return this.calls.send('write', command[1], command, options);
  }

  /**
   * Compares values, not versions. If the key has changed and changed back, the result is the same as if the whole
   * update had run at the time of its write.
   */
  update<R>(prepare: () => Change<R>, options: CallOptions): Promise<R> {
    const change = prepare();
    const { key } = change;
    return new Retries(this.calls, options).untilCommitted([bytesToMapKey(key)], async (deadline) => {
      const old = bytesIn(await this.calls.send('current-read', key, ['GET', key], deadline.callOptions()));
      const { bytes, result } = await deadline.waitForFunction(() => change.apply(old));
      if (bytes === undefined) return { result };
      const reply = await this.calls.send('write', key, conditionalSet(change, old, bytes), deadline.callOptions());
      return reply === null ? undefined : { result };
    });
  }
}
