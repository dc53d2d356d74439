/** EXPIRE, PEXPIRE, EXPIREAT, PEXPIREAT and PERSIST. */
import { NOT_AN_INTEGER } from '../args.ts';
import type { Call } from '../call.ts';
import { deleteMissingKey, readKey, removeKey } from '../key-access.ts';
import { notifyKeyspaceEvent } from '../pubsub/notify.ts';
import { INTEGER_ONE_REPLY, type CommandTableRow } from '../table/row.ts';
import {
  type ExpiryOption,
  keyExpiryTimeMsOf,
  EXPIRY_CONDITIONS,
  type ExpiryCondition,
  meetsExpiryCondition,
} from '../values/expiry.ts';
import { keyExpiryOf, setKeyExpiry } from '../values/key-expiry.ts';

function expireRow(name: string, since: string, option: ExpiryOption): CommandTableRow {
  const unit = option.startsWith('p') ? 'milliseconds' : 'seconds';
  const isAbsolute = option.endsWith('at');
  return {
    name,
    writes: true,
    flags: ['fast'],
    keySpecs: [{ flags: ['RW', 'update'] }],
    since,
    summary: `Sets the ${isAbsolute ? 'Unix time at which a key expires' : 'time to live of a key'}, in ${unit}.`,
    syntax: `key ${isAbsolute ? `unix-time-${unit}:unix-time` : `${unit}:integer`} [NX | XX | GT | LT]`,
    isSeparable: (args) => args.count === 3,
    replyIfChanged: INTEGER_ONE_REPLY,
    run: (call) => expireKey(call, option, name),
  };
}

const persist: CommandTableRow = {
  name: 'persist',
  writes: true,
  flags: ['fast'],
  keySpecs: [{ flags: ['RW', 'update'] }],
  since: '2.2.0',
  summary: 'Removes the expiry of a key.',
  syntax: 'key',
  isSeparable: true,
  replyIfChanged: INTEGER_ONE_REPLY,
  run(call): void {
    const { reply, view } = call;
    if (!readKey(call, 1) || keyExpiryOf(view) === 0) return reply.integer(0);
    setKeyExpiry(call, 0);
    notifyKeyspaceEvent(call, 'persist', 1);
    reply.integer(1);
  },
};

/** Replies 1 if the expiry was set, otherwise 0. A time in the past deletes the key. */
function expireKey(call: Call, option: ExpiryOption, command: string): void {
  const { reply, view } = call;
  const conditions = parse(call);
  if (typeof conditions === 'string') return reply.error(conditions);
  const amount = call.int64(2);
  if (amount === undefined) return reply.error(NOT_AN_INTEGER);
  const wallMs = call.node.wallMs();
  const moment = keyExpiryTimeMsOf(option, amount, wallMs, command);
  const isFound = readKey(call, 1);
  if (!isFound && moment <= wallMs && call.args.count === 3) deleteMissingKey(call, 1);
  if (!isFound) return reply.integer(0);
  for (const one of conditions) if (!meetsExpiryCondition(one, keyExpiryOf(view), moment)) return reply.integer(0);
  if (moment <= wallMs) removeKey(call, 1);
  else setKeyExpiry(call, moment);
  notifyKeyspaceEvent(call, moment <= wallMs ? 'del' : 'expire', 1);
  reply.integer(1);
}

/** Parses the conditions, and returns each of them once. A string result is an error reply. */
function parse(call: Call): ExpiryCondition[] | string {
  const found: ExpiryCondition[] = [];
  for (let at = 3; at < call.args.count; at += 1) {
    const word = EXPIRY_CONDITIONS.find((name) => call.isWord(at, name));
    if (word === undefined) return `ERR Unsupported option ${call.text(at)}`;
    if (!found.includes(word)) found.push(word);
  }
  if (found.length < 2) return found;
  if (found.includes('nx')) return 'ERR NX and XX, GT or LT options at the same time are not compatible';
  const isContradictory = found.includes('gt') && found.includes('lt');
  return isContradictory ? 'ERR GT and LT options at the same time are not compatible' : found;
}

export const EXPIRE_COMMANDS: readonly CommandTableRow[] = [
  expireRow('expire', '1.0.0', 'ex'),
  expireRow('pexpire', '2.6.0', 'px'),
  expireRow('expireat', '1.2.0', 'exat'),
  expireRow('pexpireat', '2.6.0', 'pxat'),
  persist,
];
