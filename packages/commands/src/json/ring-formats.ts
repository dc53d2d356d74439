/** Keeps JSON documents out of a ring until it has locked out release 0.6, which can neither store nor serve them. */
import { Restart } from '@torc/node/scheduling/restart';
import type { Call } from '../call.ts';
import { TorcLimitError } from '../errors.ts';
import { mayRestartCommand } from '../slicing/sliced.ts';

const PROTOCOL_OF_JSON = 7;

/** Returns an error reply if a member runs an older release, so that no JSON command is forwarded to it. */
export function refusalForOlderMember({ ringHost }: Call): string | undefined {
  const ring = ringHost?.ring;
  if (ring?.hasMemberBelow(PROTOCOL_OF_JSON) !== true) return undefined;
  const obstacle = ring.obstacleToFormats(PROTOCOL_OF_JSON);
  return obstacle && refusalOf(obstacle);
}

/**
 * Call before a document is created. A new ring agrees on its formats within moments, so the command waits for that.
 */
export function requireJsonFormat(call: Call): void {
  const ring = call.ringHost?.ring;
  const obstacle = ring?.obstacleToFormats(PROTOCOL_OF_JSON);
  if (ring === undefined || obstacle === undefined) return;
  if (!mayRestartCommand(call)) throw new TorcLimitError(refusalOf(obstacle));
  const wait = async (): Promise<string | undefined> => {
    const remaining = await ring.awaitFormats(PROTOCOL_OF_JSON);
    return remaining && refusalOf(remaining);
  };
  throw new Restart({ kind: 'formats', wait });
}

function refusalOf(obstacle: string): string {
  return `ERR the ring cannot store JSON documents yet, because ${obstacle}`;
}
