/**
 * A sequential model of Redis's string commands on a few keys. The linearizability checker (`findLinearizableOrder`)
 * uses it to compute the expected replies. It shares no code with Torc.
 */
import type { SequentialModel } from '@torc/sim/checkers/find-order';

export type ModelCommandArgs = readonly string[];

/** One command, or the commands of one MULTI. */
export type Transaction = readonly ModelCommandArgs[];

export type ModelReplyValue = string | number | null;

export const STRING_MODEL: SequentialModel<string, Transaction> = {
  initial: '[]',
  step(state, commands) {
    const values = new Map(JSON.parse(state) as [string, string][]);
    const output = JSON.stringify(commands.map((words) => run(values, words)));
    return { state: JSON.stringify([...values].sort(([a], [b]) => (a < b ? -1 : 1))), output };
  },
  textOf: (state) => state,
};

export function isReadOnly(commands: Transaction): boolean {
  return commands.every(([name]) => name === 'GET');
}

function run(values: Map<string, string>, [name, key = '', value = '', option]: ModelCommandArgs): ModelReplyValue {
  const old = values.get(key) ?? null;
  const store = (next: string): string => {
    values.set(key, next);
    return next;
  };
  switch (name ?? '') {
    case 'GET':
      return old;
    case 'SET':
      if (option === 'NX' && old !== null) return null;
      store(value);
      return 'OK';
    case 'GETSET':
      store(value);
      return old;
    case 'APPEND':
      return store((old ?? '') + value).length;
    case 'INCR':
      return Number(store(String(Number(old) + 1)));
    case 'GETDEL':
      values.delete(key);
      return old;
    case 'DEL':
      return Number(values.delete(key));
    default:
      throw new Error(`the model has no command ${name}`);
  }
}
