/** Password hashes in Redis's format: SHA-256 in hexadecimal. */
import { createHash, timingSafeEqual } from 'node:crypto';
import type { User } from '@torc/commands/acl/user';

export function hashPassword(password: Uint8Array): string {
  return createHash('sha256').update(password).digest('hex');
}

/** Compares the hashes in constant time. */
export function acceptsPassword({ isOn, isNopass, hashes }: User, password: Uint8Array): boolean {
  const given = Buffer.from(hashPassword(password));
  const matches = hashes.filter((hash) => timingSafeEqual(Buffer.from(hash), given));
  return isOn && (isNopass || matches.length > 0);
}
