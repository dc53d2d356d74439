/**
 * Keeps JSON documents and search indexes out of a ring until it has locked out release 0.6, which can neither store
 * nor serve them.
 */
import { Restart } from '@torc/node/scheduling/restart';
import type { Call } from '../call.ts';
import { TorcLimitError } from '../errors.ts';
import { mayRestartCommand } from '../slicing/sliced.ts';

const PROTOCOL_OF_JSON = 7;

const SUBJECTS = { json: 'JSON documents', search: 'search indexes' };

type Group = keyof typeof SUBJECTS;

/** Returns an error reply if a member runs an older release, so that no command of the group is forwarded to it. */
export function refusalForOlderMember({ ringHost }: Call, group: Group): string | undefined {
  const ring = ringHost?.ring;
  if (ring?.hasMemberBelow(PROTOCOL_OF_JSON) !== true) return undefined;
  const obstacle = ring.obstacleToFormats(PROTOCOL_OF_JSON);
  return obstacle && refusalOf(obstacle, group);
}

/**
 * Call before a document is created. A new ring agrees on its formats within moments, so the command waits for that.
 */
export function requireJsonFormat(call: Call): void {
  const ring = call.ringHost?.ring;
  const obstacle = ring?.obstacleToFormats(PROTOCOL_OF_JSON);
  if (ring === undefined || obstacle === undefined) return;
  if (!mayRestartCommand(call)) throw new TorcLimitError(refusalOf(obstacle, 'json'));
  throw new Restart({ kind: 'formats', wait: () => awaitRingFormats(call, 'json') });
}

/** Resolves to an error reply unless the ring has the formats, or agrees on them soon. */
export async function awaitRingFormats({ ringHost }: Call, group: Group): Promise<string | undefined> {
  const obstacle = await ringHost?.ring.awaitFormats(PROTOCOL_OF_JSON);
  return obstacle && refusalOf(obstacle, group);
}

function refusalOf(obstacle: string, group: Group): string {
  return `ERR the ring cannot store ${SUBJECTS[group]} yet, because ${obstacle}`;
}
