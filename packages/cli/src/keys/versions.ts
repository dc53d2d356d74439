/** All versions of a key, as `TORC.SIBLINGS` tells them: those that a read does not show, too. */
import type { Level } from '@torc/base/level';
import { ErrorReply, type Reply } from '@torc/wire/resp/reply';
import { AskError } from '@torc/server/net/ask-server';
import { ask, type Asked } from '../ask-node.ts';

export interface Version {
  /** The writer and the time: `node:stamp`. */
  readonly dot: string;
  /** `undefined`: a deletion. */
  readonly value: Uint8Array | undefined;
  /** 0: never. */
  readonly expiresAtMs: number;
}

/** `alone`: a lone node of an earlier release, which does not tell them. */
export async function versionsOf(
  asked: Asked,
  key: Uint8Array,
  level: Level | undefined,
): Promise<readonly Version[] | 'alone'> {
  const reply = await ask(asked, ['TORC.SIBLINGS', key, ...(level === undefined ? [] : ['LEVEL', String(level)])]);
  if (reply instanceof ErrorReply) {
    if (reply.text.includes('this node is alone')) return 'alone';
    throw new AskError(`TORC.SIBLINGS: ${reply.text}`);
  }
  return listOf(reply).map((version) => {
    const [dot, value, expiresAtMs] = listOf(version);
    return {
      dot: dot instanceof Uint8Array ? Buffer.from(dot).toString('latin1') : '?',
      value: value instanceof Uint8Array ? value : undefined,
      expiresAtMs: Number(expiresAtMs),
    };
  });
}

/** Of these, values that a reader could be shown. */
export function liveOf(versions: readonly Version[], nowMs: number): readonly Version[] {
  return versions.filter(({ value, expiresAtMs }) => value !== undefined && (expiresAtMs === 0 || expiresAtMs > nowMs));
}

function listOf(reply: Reply): readonly Reply[] {
  return Array.isArray(reply) ? (reply as readonly Reply[]) : [];
}
