/** The loads of `npm run bench -- collections`. In their commands, `KEY` stands for the key. */
export interface CollectionWorkload {
  /** Commands that run one after the other, each the same number of times. */
  readonly commands: readonly string[];
  readonly writes: boolean;
  /** The command that fills the key beforehand. Without it, each measurement starts with a new key. */
  readonly fill?: string;
  /** The bound of `__rand_int__`. */
  readonly range: number;
}

export const MEMBER_COUNT = 100_000;

const VALUE = 'x'.repeat(100);
const HSET = 'HSET KEY field:__rand_int__ __rand_int__';
const ZADD = 'ZADD KEY __rand_int__ member:__rand_int__';
const LPUSH = `LPUSH KEY ${VALUE}`;

export const WORKLOADS: Readonly<Record<string, CollectionWorkload>> = {
  hset: { commands: [HSET], writes: true, fill: HSET, range: MEMBER_COUNT },
  'push-pop': { commands: [LPUSH, 'LPOP KEY'], writes: true, range: MEMBER_COUNT },
  sadd: { commands: ['SADD KEY member:__rand_int__'], writes: true, range: 1_000_000_000 },
  zadd: { commands: [ZADD], writes: true, fill: ZADD, range: MEMBER_COUNT },
  xadd: { commands: [`XADD KEY * field ${VALUE.slice(0, 50)}`], writes: true, range: MEMBER_COUNT },
  hget: { commands: ['HGET KEY field:__rand_int__'], writes: false, fill: HSET, range: MEMBER_COUNT },
  zrank: { commands: ['ZRANK KEY member:__rand_int__'], writes: false, fill: ZADD, range: MEMBER_COUNT },
  lrange: { commands: ['LRANGE KEY 0 99'], writes: false, fill: LPUSH, range: MEMBER_COUNT },
};
