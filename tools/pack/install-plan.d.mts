/** The types of `install-plan.mjs`, for its test. */
export interface LockEntry {
  readonly version?: string;
  readonly integrity?: string;
  readonly optional?: boolean;
}

/** The field `packages` of a lock file. */
export type Packages = Readonly<Record<string, LockEntry>>;

export function planInstall(
  locked: Packages,
  installed: Packages,
  scope: 'start' | 'all',
  platform: { readonly os: string; readonly cpu: string },
): { readonly remove: readonly string[]; readonly add: readonly string[] };
