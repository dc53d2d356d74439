/** Validates the commands of `Store.command`, and finds out how to send them. */
import { latin1Text } from '@torc/base/bytes';
import { type Bytes, bytesOf } from './bytes.ts';
import { TorcError } from './errors.ts';

/** A command of the application or of a typed view. */
export interface RawCommand {
  /** Strings must be ASCII. */
  readonly words: readonly (string | Uint8Array)[];
  /** The key whose leader should receive the command. */
  readonly key: Uint8Array | undefined;
  /** Reads may be repeated. A `current-read` goes to the leader even if the caller's level accepts a stale replica. */
  readonly access: 'read' | 'current-read' | 'write';
  /** Whether the command may wait for other clients. It then needs a connection of its own. */
  readonly mayBlock: boolean;
  readonly runsScript: boolean;
}

/** A store's calls share connections, so none of them may change a connection's state. */
const STATEFUL = new Set(
  `asking auth client discard exec hello monitor multi psubscribe punsubscribe quit readonly readwrite reset select
  ssubscribe subscribe sunsubscribe torc.level unsubscribe unwatch wait watch`.split(/\s+/),
);

const BLOCKING = /^(b[lr]pop|blmove|blmpop|brpoplpush|bzpopmin|bzpopmax|bzmpop)$/;
const MAY_HAVE_BLOCK = /^(xread|torc\.feed$)/;

const KEY_IS_SECOND = /^(bitop|[lz]mpop|memory|msetex|object|[sz]intercard|xgroup|xinfo|zdiff|zinter|zunion)$/;
const KEY_IS_THIRD = /^(eval|fcall|b[lz]mpop)/;

export function rawCommandOf(given: readonly (Bytes | number)[]): RawCommand {
  const words = given.map((word) => bytesOf('argument', typeof word === 'number' ? String(word) : word));
  if (words[0] === undefined) throw new TorcError('invalid', 'a command needs at least its name');
  const name = wordOf(words[0]);
  if (STATEFUL.has(name)) {
    const advice = 'use transaction, subscribe, or a Redis client';
    throw new TorcError('invalid', `${name.toUpperCase()} depends on the state of a connection: ${advice}`);
  }
  const mayBlock = BLOCKING.test(name) || (MAY_HAVE_BLOCK.test(name) && words.some((word) => wordOf(word) === 'block'));
  return {
    words,
    key: words[keyIndexOf(name, words)],
    access: 'write',
    mayBlock,
    runsScript: /^(eval|fcall)/.test(name),
  };
}

/** All calls on a key must go to one node to keep their order. A command without a key goes to any node. */
function keyIndexOf(name: string, words: readonly Uint8Array[]): number {
  if (name.startsWith('xread')) return words.findIndex((word) => wordOf(word) === 'streams') + 1;
  if (KEY_IS_THIRD.test(name)) return 3;
  return KEY_IS_SECOND.test(name) ? 2 : 1;
}

function wordOf(bytes: Uint8Array): string {
  return latin1Text(bytes, 0, 32).toLowerCase();
}
