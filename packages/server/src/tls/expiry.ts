/** The time until a node's certificates expire, as shown by INFO, the metrics and `torc status`. */
import type { CertificateDaysLeft } from '@torc/commands/admin/admin-server';

/** A certificate that expires within this many days causes a warning. Published in `docs/operating/security.md`. */
export const EXPIRY_WARNING_DAYS = 14;

const DAY_MS = 86_400_000;

export interface CertificateExpiry {
  readonly expiresMs: number;
  readonly authorityExpiresMs: number | undefined;
}

export function daysLeft({ expiresMs, authorityExpiresMs }: CertificateExpiry, nowMs: number): CertificateDaysLeft {
  const days = (endMs: number): number => Math.floor((endMs - nowMs) / DAY_MS);
  const certificateDays = days(expiresMs);
  return authorityExpiresMs === undefined
    ? { certificateDays }
    : { certificateDays, authorityDays: days(authorityExpiresMs) };
}
