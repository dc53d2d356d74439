/** Generates the commands on keys and strings, and sends them to keys of every type. */
import type { Suite } from '../suite.ts';

const FAR_AHEAD = '4102444800';

export const GENERIC_SUITE: Suite = {
  group: 'generic',
  type: 'string',
  borrows: [
    'del unlink exists touch type rename renamenx copy move persist pexpireat expiretime',
    'get getdel getset getrange setnx msetnx mget append strlen incr incrbyfloat getbit bitcount bitpos lcs set',
  ].flatMap((names) => names.split(' ')),
  grow: (key, draw) => ['SET', key, draw.element()],
  dump: (key) => [['GET', key]],
  calls: {
    set: (draw) => [draw.key(), draw.element(), ...draw.maybe(draw.random.pick(['NX', 'XX', 'GET', 'KEEPTTL']))],
    pexpireat: (draw) => [draw.key(), draw.random.pick(['1', `${FAR_AHEAD}000`, `${FAR_AHEAD}001`])],
  },
  value: ({ name }, draw) => (name.endsWith('db') ? draw.random.pick(['0', '1']) : undefined),
};
