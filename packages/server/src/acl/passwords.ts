/** Password hashes, as Redis keeps them. */
import { createHash, timingSafeEqual } from 'node:crypto';
import type { User } from '@torc/commands/acl/user';

export function hashOf(password: Uint8Array): string {
  return createHash('sha256').update(password).digest('hex');
}

/** The time that it takes does not depend on how much of a hash is right. */
export function acceptsPassword({ isOn, isNopass, hashes }: User, password: Uint8Array): boolean {
  const given = Buffer.from(hashOf(password));
  const matches = hashes.filter((hash) => timingSafeEqual(Buffer.from(hash), given));
  return isOn && (isNopass || matches.length > 0);
}
