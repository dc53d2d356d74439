/** Draws the commands of a pipeline on a few keys with one hash tag, each with its model. */
import { sha1Hex } from '@torc/base/sha1';
import type { ModelValuesByKey, ModelCommand } from '../checkers/pipeline-order.ts';
import type { SimRandom } from '../random.ts';

/** Copies the value of the key `ARGV[1]`, after `ARGV[2]` idle steps. */
const COPY = `for i = 1, tonumber(ARGV[2]) do end
local value = redis.call('GET', ARGV[1]) or '0'
redis.call('SET', KEYS[1], value)
return value`;

const LONG_RUN_STEPS = 300_000;

export class PipelineGenerator {
  /** A key that only SET writes. */
  readonly register: string;
  /** The pipeline's own variant of `COPY`, which it calls by EVALSHA, and which no leader knows yet. */
  readonly script: string;
  readonly #random: SimRandom;
  readonly #strings: readonly string[];
  readonly #list: string;
  readonly #isUnsharded: boolean;
  #values = 0;

  constructor(random: SimRandom, tag: string, isUnsharded: boolean) {
    this.#random = random;
    this.register = `{${tag}}register`;
    this.#strings = [`{${tag}}a`, `{${tag}}b`, `{${tag}}c`];
    this.#list = `{${tag}}list`;
    this.#isUnsharded = isUnsharded;
    this.script = `${COPY} -- ${tag}`;
  }

  /** Commands that read and write. With `areBlind`, all of them can be served without a leader. */
  pipeline(count: number, areBlind: boolean): ModelCommand[] {
    return Array.from({ length: count }, () => (areBlind ? this.#blind() : this.#any()));
  }

  /** Reads whose order is guaranteed: those of any keys in an unsharded database, and otherwise those of one key. */
  reads(count: number): ModelCommand[] {
    const only = this.#random.pick(this.#strings);
    return Array.from({ length: count }, () => (this.#isUnsharded ? this.#read() : get(only)));
  }

  readAll(): ModelCommand[] {
    return [get(this.register), ...this.#strings.map(get), range(this.#list)];
  }

  #blind(): ModelCommand {
    const key = this.#random.pick([this.register, ...this.#strings]);
    return this.#random.chance(0.8) ? set(key, this.#nextValue()) : get(key);
  }

  #read(): ModelCommand {
    const random = this.#random;
    if (random.chance(0.7)) return get(random.pick(this.#strings));
    const keys = this.#strings;
    if (random.chance(0.5)) return range(this.#list);
    return { words: ['MGET', ...keys], run: (values) => ({ reply: keys.map((key) => shown(values, key)).join(' ') }) };
  }

  #any(): ModelCommand {
    const key = this.#random.pick(this.#strings);
    const value = this.#nextValue();
    return this.#random.pick<() => ModelCommand>([
      () => this.#read(),
      () => this.#read(),
      () => this.#blind(),
      () => increment(key),
      () => setIfAbsent(key, value),
      () => remove(key),
      () => push(this.#list, value),
      () => pop(this.#list),
      () => (this.#random.chance(0.3) ? this.#copy(key) : increment(key)),
    ])();
  }

  /** In a sharded database, a script keeps its order only with the commands on its declared keys. */
  #copy(to: string): ModelCommand {
    const from = this.#random.pick(this.#strings);
    const keys = this.#isUnsharded ? [to] : [to, from];
    const steps = this.#random.chance(0.1) ? LONG_RUN_STEPS : 0;
    const script = this.#random.chance(0.5) ? ['EVALSHA', sha1Hex(this.script)] : ['EVAL', COPY];
    return {
      words: [...script, String(keys.length), ...keys, from, String(steps)],
      run: (values) => ({ reply: values[from] || '0', changes: { [to]: values[from] || '0' } }),
    };
  }

  #nextValue(): string {
    this.#values += 1;
    return String(this.#values * 1000);
  }
}

function shown(values: ModelValuesByKey, key: string): string {
  return values[key] || 'null';
}

function get(key: string): ModelCommand {
  return { words: ['GET', key], run: (values) => ({ reply: shown(values, key) }) };
}

function set(key: string, value: string): ModelCommand {
  return { words: ['SET', key, value], run: () => ({ reply: 'OK', changes: { [key]: value } }) };
}

function setIfAbsent(key: string, value: string): ModelCommand {
  return {
    words: ['SETNX', key, value],
    run: (values) => (values[key] ? { reply: '0' } : { reply: '1', changes: { [key]: value } }),
  };
}

function increment(key: string): ModelCommand {
  return {
    words: ['INCR', key],
    run(values) {
      const reply = String(Number(values[key] ?? '') + 1);
      return { reply, changes: { [key]: reply } };
    },
  };
}

function remove(key: string): ModelCommand {
  return { words: ['DEL', key], run: (values) => ({ reply: values[key] ? '1' : '0', changes: { [key]: '' } }) };
}

function elementsOf(values: ModelValuesByKey, key: string): string[] {
  return values[key] ? values[key].split(' ') : [];
}

function range(key: string): ModelCommand {
  return { words: ['LRANGE', key, '0', '-1'], run: (values) => ({ reply: values[key] ?? '' }) };
}

function push(key: string, element: string): ModelCommand {
  return {
    words: ['RPUSH', key, element],
    run(values) {
      const elements = [...elementsOf(values, key), element];
      return { reply: String(elements.length), changes: { [key]: elements.join(' ') } };
    },
  };
}

function pop(key: string): ModelCommand {
  return {
    words: ['LPOP', key],
    run(values) {
      const [first = 'null', ...rest] = elementsOf(values, key);
      return { reply: first, changes: { [key]: rest.join(' ') } };
    },
  };
}
