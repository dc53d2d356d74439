/**
 * Exceptions to the advisory rules, each with its reason. An entry that no longer matches a finding is reported itself,
 * so the list cannot go stale.
 */
export interface AllowListEntry {
  readonly rule: 'file-length' | 'function-length';
  readonly path: string;
  /** The name of the exempted function, or the word `file` if the whole file is exempt. */
  readonly subject: string;
  /** One sentence on why this file or function should stay long. */
  readonly reason: string;
}

export const allowList: readonly AllowListEntry[] = [
  {
    rule: 'file-length',
    path: 'packages/node/src/store/record-store.ts',
    subject: 'file',
    reason: 'Its read and write paths share one record view and one version object, so that they allocate nothing.',
  },
  {
    rule: 'function-length',
    path: 'packages/commands/src/table/row.ts',
    subject: 'command',
    reason: 'One object literal must set every field, so that all commands share a hidden class.',
  },
];
