/** The loads of `npm run bench -- collections`. In their commands, `KEY` stands for the key. */
export interface CollectionRow {
  /** Commands that run one after the other, each the same number of times. */
  readonly commands: readonly string[];
  readonly writes: boolean;
  /** The command that fills the key beforehand. Without it, each measurement starts with a new key. */
  readonly fill?: string;
  /** The bound of `__rand_int__`. */
  readonly range: number;
}

export const MEMBERS = 100_000;

const VALUE = 'x'.repeat(100);
const HSET = 'HSET KEY field:__rand_int__ __rand_int__';
const ZADD = 'ZADD KEY __rand_int__ member:__rand_int__';
const LPUSH = `LPUSH KEY ${VALUE}`;

export const ROWS: Readonly<Record<string, CollectionRow>> = {
  hset: { commands: [HSET], writes: true, fill: HSET, range: MEMBERS },
  'push-pop': { commands: [LPUSH, 'LPOP KEY'], writes: true, range: MEMBERS },
  sadd: { commands: ['SADD KEY member:__rand_int__'], writes: true, range: 1_000_000_000 },
  zadd: { commands: [ZADD], writes: true, fill: ZADD, range: MEMBERS },
  xadd: { commands: [`XADD KEY * field ${VALUE.slice(0, 50)}`], writes: true, range: MEMBERS },
  hget: { commands: ['HGET KEY field:__rand_int__'], writes: false, fill: HSET, range: MEMBERS },
  zrank: { commands: ['ZRANK KEY member:__rand_int__'], writes: false, fill: ZADD, range: MEMBERS },
  lrange: { commands: ['LRANGE KEY 0 99'], writes: false, fill: LPUSH, range: MEMBERS },
};
