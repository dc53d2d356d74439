/**
 * The Lua scripts behind transactions and expiring counters. A script keeps its writes if it fails halfway, so these
 * check everything that could fail before their first write. A limit or a full disk drops all writes anyway.
 */
import { assert } from '@torc/base/assert';
import { TorcError } from '../../errors.ts';
import type { ScriptValue } from '../../script-value.ts';
import { bytesToMapKey, isByteArray } from '../../bytes.ts';
import type { KeyCommand, Word } from '../backend.ts';
import { listIn, textIn } from '../replies.ts';

/**
 * Commits transactions in order, and returns how many it has committed. It repeats the reads of each, and runs its
 * writes if every reply is the same as before. The transaction is then equivalent to one that ran entirely at this
 * instant, wherever the client got those replies from. The script stops at the first conflict.
 *
 * An error reply must mean that nothing was written, so only the first transaction's error is returned, and a later
 * one counts as a conflict. If a transaction fails between its writes, the reply is the count and the error's text.
 *
 *   ARGV    := (list(read) list(write))+
 *   read    := command list(item of the reply)
 *   write   := command type
 *   command := name, index into KEYS or 0, list(argument)
 *
 * A list starts with its length. A null reply has no item, a number or a string has one, and nested arrays are
 * flattened.
 */
const COMMIT = `local at = 0
local function word() at = at + 1 return ARGV[at] end
local function command()
  local words = {word()}
  words[2] = KEYS[tonumber(word())]
  for _ = 1, tonumber(word()) do words[#words + 1] = word() end
  return words
end
local function flatten(reply, items)
  if type(reply) ~= 'table' then items[#items + 1] = reply or nil return items end
  for _, item in ipairs(reply) do flatten(item, items) end
  return items
end
local function check()
  for _ = 1, tonumber(word()) do
    local reply = redis.pcall(unpack(command()))
    if type(reply) == 'table' and reply.err then return nil, not reply.err:find('^WRONGTYPE') and reply end
    reply = flatten(reply, {})
    if #reply ~= tonumber(word()) then return end
    for i = 1, #reply do if tostring(reply[i]) ~= word() then return end end
  end
  local writes, types = {}, {}
  for i = 1, tonumber(word()) do
    local words = command()
    local key, wanted = words[2], word()
    if not redis.acl_check_cmd(unpack(words)) then
      return nil, {err = 'NOPERM this user may not run ' .. words[1] .. ' on ' .. key:sub(1, 200)}
    end
    if wanted ~= '' and wanted ~= 'none' and wanted ~= 'string' then
      local found = types[key] or redis.call('TYPE', key).ok
      if found ~= 'none' and found ~= wanted then
        return nil, {err = 'WRONGTYPE the key ' .. key:sub(1, 200) .. ' holds a ' .. found .. ', not a ' .. wanted}
      end
    end
    if wanted ~= '' then types[key] = wanted end
    writes[i] = words
  end
  return writes
end
local writes, failure = check()
if not writes then return failure or 0 end
local count, ok = 0, true
while ok and writes do
  for i, words in ipairs(writes) do
    local reply = redis.pcall(unpack(words))
    if type(reply) == 'table' and reply.err then return i > 1 and {count, reply.err} or count > 0 and count or reply end
  end
  count = count + 1
  if at == #ARGV then break end
  ok, writes = pcall(check)
end
return count`;

const INCREMENT = `if not redis.acl_check_cmd('PEXPIRE', KEYS[1], ARGV[2], 'NX') then
  return {err = 'NOPERM this user may not run PEXPIRE'}
end
local sum = redis.pcall('INCRBY', KEYS[1], ARGV[1])
if type(sum) == 'number' then redis.call('PEXPIRE', KEYS[1], ARGV[2], 'NX') end
return sum`;

/** The deepest reply is that of XRANGE: entries, each with an id and an array of fields. */
const MAX_REPLY_DEPTH = 3;

/** The estimated cost in bytes of each argument besides its contents: its framing and the script's work. */
const WORD_OVERHEAD_BYTES = 32;

/** The type of a key, as `TYPE` reports it. */
export type KeyType = 'none' | 'string' | 'hash' | 'list' | 'set' | 'zset' | 'stream';

export interface RecordedRead {
  readonly command: KeyCommand;
  readonly reply: ScriptValue;
}

export interface DeferredWrite {
  readonly command: KeyCommand;
  /** The key's type after the write, or `undefined` if the write accepts and keeps any type. */
  readonly type: KeyType | undefined;
}

/** The reads to validate and the writes to apply for one run of a transaction. It has at least one of them. */
export interface Commit {
  readonly reads: readonly RecordedRead[];
  readonly writes: readonly DeferredWrite[];
}

export interface CommitResult {
  /** The number of transactions that were committed, from the first on. */
  readonly count: number;
  /** The error of the next transaction, if that was applied in part. */
  readonly failure?: TorcError;
}

/** The second word of `PUBLISH` is a channel. */
export function hasKey([name]: KeyCommand): boolean {
  return name !== 'PUBLISH';
}

/** Returns the key by which the commit script is routed: its leader runs the script. */
export function firstKeyOf({ reads, writes }: Commit): Uint8Array {
  const first = reads[0] ?? writes.find(({ command }) => hasKey(command)) ?? writes[0];
  assert(first !== undefined, 'a commit has a read or a write');
  return first.command[1];
}

export function accessOf({ writes }: Commit): 'current-read' | 'write' {
  return writes.length === 0 ? 'current-read' : 'write';
}

/** Returns the call of the commit script. All keys are declared, so that a ring can lock them at once. */
export function commitWords(commits: readonly Commit[]): Word[] {
  const keys: Uint8Array[] = [];
  const indexes = new Map<string, number>();
  const args: Word[] = [];
  const addCommand = (command: KeyCommand): void => {
    const [name, key, ...rest] = command;
    if (!hasKey(command)) return void args.push(name, '0', String(1 + rest.length), key, ...rest);
    const keyName = bytesToMapKey(key);
    if (!indexes.has(keyName)) indexes.set(keyName, keys.push(key));
    args.push(name, String(indexes.get(keyName)), String(rest.length), ...rest);
  };
  for (const { reads, writes } of commits) {
    args.push(String(reads.length));
    for (const { command, reply } of reads) {
      addCommand(command);
      const items = itemsOf(reply);
      args.push(String(items.length));
      for (const item of items) args.push(item);
    }
    args.push(String(writes.length));
    // Messages come last, so that none is published if a write fails.
    for (const { command, type } of writes.toSorted((a, b) => Number(hasKey(b.command)) - Number(hasKey(a.command)))) {
      addCommand(command);
      args.push(type ?? '');
    }
  }
  const name = commits.some(({ writes }) => writes.length > 0) ? 'EVAL' : 'EVAL_RO';
  return [name, COMMIT, String(keys.length), ...keys, ...args];
}

/** Estimates the bytes that a commit adds to the script's call. */
export function sizeBytesOf({ reads, writes }: Commit): number {
  let sizeBytes = 0;
  const add = (words: readonly Word[]): void => {
    for (const word of words) sizeBytes += word.length + WORD_OVERHEAD_BYTES;
  };
  for (const { command } of [...reads, ...writes]) add(command);
  for (const { reply } of reads) add(itemsOf(reply));
  return sizeBytes;
}

/** Parses the reply of the commit script. */
export function commitResultOf(reply: ScriptValue): CommitResult {
  if (typeof reply === 'number') return { count: reply };
  // Only an append to a stream with the highest possible id is known to fail after the script's checks.
  const [count, error = null] = listIn(reply);
  const text = `a write failed after the transaction's earlier writes were applied: ${textIn(error)}`;
  return { count: Number(count), failure: new TorcError('script', text) };
}

/** Returns an `EVAL` command that increments a counter, and sets the counter's TTL if it has none. */
export function expiringIncrementWords(key: Uint8Array, by: string, expiresInMs: string): Word[] {
  return ['EVAL', INCREMENT, '1', key, by, expiresInMs];
}

function itemsOf(reply: ScriptValue): Word[] {
  const items = ([reply] as unknown[]).flat(MAX_REPLY_DEPTH) as (Uint8Array | string | number | null)[];
  return items.filter((item) => item !== null).map((item) => (isByteArray(item) ? item : String(item)));
}
