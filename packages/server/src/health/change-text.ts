import type { MembershipChangeStatus } from '@torc/ring/membership/change-results';

/** Formats a membership change in command-line form, such as `add n4`. */
export function membershipChangeText({ kind, node, replacement, weight, factor }: MembershipChangeStatus): string {
  return [kind, node, replacement, weight, factor ?? null].filter((word) => word !== null).join(' ');
}
