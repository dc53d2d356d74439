import assert from 'node:assert/strict';
import { test } from 'node:test';
import { percentByArea, parsePerfReport } from './areas.ts';

test('perf samples of a function are summed over all processes, and attributed to one subsystem', () => {
  const sampled = parsePerfReport(`# Overhead  Shared Object  Symbol
    40.00%  [kernel.kallsyms]  [k] tcp_sendmsg
    15.00%  [JIT] tid 7        [.] JS:*find file:///torc/packages/storage/src/memtable/memtable.ts:9:3
    15.00%  [JIT] tid 8        [.] JS:*find file:///torc/packages/storage/src/memtable/memtable.ts:9:3
    10.00%  [JIT] tid 8        [.] JS:*write node:net:1:1
    10.00%  node               [.] Builtins_LoadIC
    10.00%  [JIT] tid 7        [.] JS:*next file:///torc/packages/wire/src/resp/decoder.ts:1:1
`);
  assert.deepEqual(sampled[1], { name: 'JS:*find storage/src/memtable/memtable.ts:9:3', area: 'lookup', percent: 30 });
  assert.deepEqual(percentByArea(sampled), { kernel: 40, runtime: 20, lookup: 30, leader: 0, RESP: 10, records: 0 });
});
