/** Sends commands to a simulated ring, and checks lists on its replicas. For scripted checks with few keys. */
import { asciiBytes } from '@torc/base/bytes';
import { DamageError } from '@torc/base/errors';
import { KeyReadResultView } from '@torc/node/store/views';
import { encodeRespCommand } from '@torc/wire/resp/encode-command';
import { ErrorReply, type Reply } from '@torc/wire/resp/reply';
import { bytesToText } from '../cluster/buckets.ts';
import type { ClusterWorld } from '../cluster/cluster-world.ts';
import type { SimMember } from '../cluster/sim-member.ts';

const WITHIN_MS = 10_000;
const STEP_MS = 10;

/** Sends a pipeline of commands, whose words are separated by spaces. Returns the replies that came, as text. */
export async function sendPipeline(world: ClusterWorld, member: SimMember, ...lines: string[]): Promise<string[]> {
  const connection = member.connectRaw();
  for (const line of lines) connection.send(encodeRespCommand(line.split(' ')));
  for (let ms = 0; ms < WITHIN_MS && connection.received.length < lines.length; ms += STEP_MS)
    await world.pass(STEP_MS);
  connection.close();
  return connection.received.map(replyText);
}

/** Returns `count` distinct elements, separated by spaces. About twenty of them fill a page. */
export function generateListElements(name: string, count: number): string {
  return Array.from({ length: count }, (_, n) => `${name}${n}`.padEnd(40, '.')).join(' ');
}

/** Returns the first fault in the trees of a collection on this member's own disk, or `undefined` if there is none. */
export function findStoredCollectionCorruption(
  { running: { node } }: SimMember,
  db: number,
  key: string,
): string | undefined {
  try {
    node.withLoaded(() => [
      ...(node.keyspace.openCollection(db, asciiBytes(key), 0, key.length, new KeyReadResultView())?.pages() ?? []),
    ]);
    return undefined;
  } catch (error) {
    if (!(error instanceof DamageError)) throw error;
    return error.message;
  }
}

export function replyText(reply: Reply): string {
  if (reply instanceof ErrorReply) return reply.text;
  if (reply instanceof Uint8Array) return bytesToText(reply);
  if (Array.isArray(reply)) return (reply as readonly Reply[]).map(replyText).join(' ');
  return typeof reply === 'string' ? reply : JSON.stringify(reply);
}
