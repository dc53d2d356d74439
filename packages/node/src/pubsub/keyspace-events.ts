/** Keyspace notifications: the classes of Redis's setting `notify-keyspace-events`, and the messages of an event. */
import { asciiBytes, latin1Text } from '@torc/base/bytes';
import type { Message } from './message.ts';

/**
 * The letters of the setting, in the order in which Redis prints them. Each stands for the bit flag at its index, which
 * members exchange. `d` (modules) has the events of JSON documents.
 */
const LETTERS = 'g$lshzxetdnKEm';

function flagOf(letter: string): number {
  return 1 << LETTERS.indexOf(letter);
}

const [KEYSPACE, KEYEVENT] = [flagOf('K'), flagOf('E')];
/** The classes that the letter `A` stands for. */
const ALL = flagOf('n') - 1;

/** The flag of the event `new`. Commands test it, because that event needs an additional read. */
export const NEW_KEY_EVENT_FLAG: number = flagOf('n');

/** The classes of the events `expired` and `hexpired`. */
export const EXPIRY_EVENT_FLAGS: number = flagOf('x') | flagOf('h');

/** Maps each event to the letter of its class. */
const EVENTS = {
  copy_to: 'g',
  del: 'g',
  expire: 'g',
  move_from: 'g',
  move_to: 'g',
  persist: 'g',
  rename_from: 'g',
  rename_to: 'g',
  restore: 'g',
  append: '$',
  incrby: '$',
  incrbyfloat: '$',
  pfadd: '$',
  set: '$',
  setbit: '$',
  setrange: '$',
  hdel: 'h',
  hexpire: 'h',
  hexpired: 'h',
  hincrby: 'h',
  hincrbyfloat: 'h',
  hpersist: 'h',
  hset: 'h',
  linsert: 'l',
  lpop: 'l',
  lpush: 'l',
  lrem: 'l',
  lset: 'l',
  ltrim: 'l',
  rpop: 'l',
  rpush: 'l',
  sortstore: 'l',
  sadd: 's',
  sdiffstore: 's',
  sinterstore: 's',
  spop: 's',
  srem: 's',
  sunionstore: 's',
  geosearchstore: 'z',
  georadiusstore: 'z',
  zadd: 'z',
  zdiffstore: 'z',
  zincr: 'z',
  zinterstore: 'z',
  zpopmax: 'z',
  zpopmin: 'z',
  zrangestore: 'z',
  zrem: 'z',
  zremrangebylex: 'z',
  zremrangebyrank: 'z',
  zremrangebyscore: 'z',
  zunionstore: 'z',
  xadd: 't',
  xdel: 't',
  'xgroup-create': 't',
  'xgroup-createconsumer': 't',
  'xgroup-delconsumer': 't',
  'xgroup-destroy': 't',
  'xgroup-setid': 't',
  xsetid: 't',
  xtrim: 't',
  'json.arrappend': 'd',
  'json.arrinsert': 'd',
  'json.arrpop': 'd',
  'json.arrtrim': 'd',
  'json.clear': 'd',
  'json.del': 'd',
  'json.merge': 'd',
  'json.mset': 'd',
  'json.numincrby': 'd',
  'json.nummultby': 'd',
  'json.set': 'd',
  'json.strappend': 'd',
  'json.toggle': 'd',
  expired: 'x',
  evicted: 'e',
  keymiss: 'm',
  new: 'n',
} as const;

const EVENT_CHANNEL = /^__key(?:space|event)@\d+__:/;
const PREFIX_BYTES = '__keyspace@15__:'.length;
const UNDERSCORE = 0x5f;

export type KeyEvent = keyof typeof EVENTS;

/** Parses the setting into bit flags. A string result says why the setting is invalid. */
export function parseEventClasses(text: string): number | string {
  if (/[^Ag$lshzxetdKEmn]/.test(text)) return "Invalid event class character. Use 'Ag$lshzxeKEtmdn'.";
  return Array.from(text).reduce((classes, letter) => classes | (letter === 'A' ? ALL : flagOf(letter)), 0);
}

export function eventClassesText(classes: number): string {
  const text = Array.from(LETTERS, (letter) => ((classes & flagOf(letter)) === 0 ? '' : letter)).join('');
  return (classes & ALL) === ALL ? `A${text.slice(LETTERS.indexOf('n'))}` : text;
}

/** Returns the messages that report an event under the setting `classes`: none, one or two. They do not keep `key`. */
export function messagesForKeyspaceEvent(classes: number, event: KeyEvent, db: number, key: Uint8Array): Message[] {
  const messages: Message[] = [];
  if ((classes & flagOf(EVENTS[event])) === 0) return messages;
  if ((classes & KEYSPACE) !== 0) {
    const prefix = asciiBytes(`__keyspace@${db}__:`);
    const channel = new Uint8Array(prefix.length + key.length);
    channel.set(prefix);
    channel.set(key, prefix.length);
    messages.push({ kind: 'channel', channel, payload: asciiBytes(event) });
  }
  if ((classes & KEYEVENT) !== 0) {
    messages.push({
      kind: 'channel',
      channel: asciiBytes(`__keyevent@${db}__:${event}`),
      payload: new Uint8Array(key),
    });
  }
  return messages;
}

export function isKeyspaceEventChannel(channel: Uint8Array): boolean {
  return (
    channel[0] === UNDERSCORE && EVENT_CHANNEL.test(latin1Text(channel, 0, Math.min(channel.length, PREFIX_BYTES)))
  );
}

/** Returns the database and key of a message on the channel of a keyspace event. */
export function subjectOfKeyspaceEvent({ channel, payload }: Pick<Message, 'channel' | 'payload'>): {
  readonly db: number;
  readonly key: Uint8Array;
} {
  const prefixBytes = channel.indexOf(':'.charCodeAt(0)) + 1;
  const [kind, db = ''] = latin1Text(channel, 0, prefixBytes).split('@');
  return { db: Number.parseInt(db, 10), key: kind === '__keyspace' ? channel.subarray(prefixBytes) : payload };
}
