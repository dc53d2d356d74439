/** Formats certificate expiry. */
import { countWithNounText } from '@torc/base/quantity-text';
import type { NodeStatus } from '../status.ts';
import { EXPIRY_WARNING_DAYS } from '../tls/expiry.ts';

/** Days until the node's certificate or its CA certificate expires, whichever is first; `undefined` without TLS. */
export function certificateExpiryText({ tls }: NodeStatus): string | undefined {
  if (tls === undefined) return undefined;
  const days = Math.min(tls.certificateDays, tls.authorityDays ?? Infinity);
  return days < 0 ? 'expired' : countWithNounText(days, 'day');
}

export function certificateProblems(node: string, { tls }: NodeStatus): string[] {
  const files = [
    ['certificate', tls?.certificateDays],
    ['CA certificate', tls?.authorityDays],
  ] as const;
  return files.flatMap(([what, days = Infinity]) => {
    if (days >= EXPIRY_WARNING_DAYS) return [];
    const when = days < 0 ? 'has expired' : `expires in ${countWithNounText(days, 'day')}`;
    return [`the ${what} of ${node} ${when}: replace the files; the node reloads them automatically`];
  });
}
