/** The meaning of each exit code, for the help and for `docs/reference/command-line.md`. */

export interface ExitCodeRow {
  readonly commands: readonly string[];
  /** The meanings of exit codes 0, 1 and 2. */
  readonly means: readonly [done: string, failed: string, notTried: string];
}

const USAGE_OR_UNREACHABLE = 'invalid usage, or no node was reachable';
const NO_RING = 'invalid usage, no node was reachable, or the node is standalone';

export const EXIT_CODES: readonly ExitCodeRow[] = [
  {
    commands: ['start', 'dev'],
    means: [
      'stopped cleanly, or removed from its ring',
      'a node could not start, or stopped unexpectedly',
      'invalid usage or settings, or the node would be exposed without authentication',
    ],
  },
  {
    commands: ['backup'],
    means: [
      'success',
      'the action failed or was refused, a backup or recovery point is damaged or missing, restored keys were evicted, or the new backup may lack undelivered hints',
      USAGE_OR_UNREACHABLE,
    ],
  },
  {
    commands: ['get'],
    means: ['the key has a value', 'the key has no value, or the read failed', USAGE_OR_UNREACHABLE],
  },
  {
    commands: ['put'],
    means: ['the value was stored', 'the write failed, or its outcome is unknown', USAGE_OR_UNREACHABLE],
  },
  {
    commands: ['del'],
    means: ['all keys were deleted', 'a key did not exist, or a delete failed', USAGE_OR_UNREACHABLE],
  },
  {
    commands: ['scan'],
    means: ['at least one key matched', 'no key matched, or the scan failed', USAGE_OR_UNREACHABLE],
  },
  {
    commands: ['changes'],
    means: [
      'with `--no-follow`, all changes were printed',
      'there is no feed, the cursor is invalid, or reading failed',
      USAGE_OR_UNREACHABLE,
    ],
  },
  {
    commands: ['export'],
    means: [
      'the file has everything',
      'the file lacks the data that was named, or was not written',
      USAGE_OR_UNREACHABLE,
    ],
  },
  {
    commands: ['import'],
    means: [
      'everything was imported, would fit, or is equal',
      'some data was skipped or evicted, or differs, or the import failed',
      'invalid usage, or the source or the target was not reachable',
    ],
  },
  { commands: ['info'], means: ['success', 'unknown section', USAGE_OR_UNREACHABLE] },
  {
    commands: ['autoscale'],
    means: [
      'success',
      'the demo failed or was interrupted',
      'invalid usage or policy, or no member of a ring was reachable',
    ],
  },
  { commands: ['hot'], means: ['success', 'a member did not report its statistics', USAGE_OR_UNREACHABLE] },
  { commands: ['explain'], means: ['success', 'the node returned an error', USAGE_OR_UNREACHABLE] },
  {
    commands: ['bench'],
    means: ['every request succeeded', 'a request failed or returned an incorrect value', USAGE_OR_UNREACHABLE],
  },
  { commands: ['status'], means: ['healthy', 'problems were found', USAGE_OR_UNREACHABLE] },
  {
    commands: ['converge'],
    means: [
      'every replica has every write',
      'the ring has not converged, or the timeout expired',
      USAGE_OR_UNREACHABLE,
    ],
  },
  {
    commands: ['verify', 'repair'],
    means: [
      'all replicas are identical, or the repair has started',
      'some replicas differ or could not be compared',
      NO_RING,
    ],
  },
  {
    commands: ['compact'],
    means: [
      'every node finished compacting, or started with --no-wait',
      'a node failed or was unreachable',
      'invalid usage, permission denied, or no node was reachable',
    ],
  },
  {
    commands: ['hints'],
    means: ['the hints of all members were listed', 'a member did not report its hints', NO_RING],
  },
  {
    commands: ['recover'],
    means: [
      'no partition needs recovery, or all were recovered',
      'some partitions still need recovery',
      'invalid usage, a member was unreachable, or the node is standalone',
    ],
  },
  {
    commands: ['topology'],
    means: [
      'the history was shown, no recovery is needed, or the recovery succeeded',
      'too few voters are reachable, or the recovery was refused',
      NO_RING,
    ],
  },
  {
    commands: ['replicas'],
    means: [
      'the factor or the plan was shown, or the change finished, or it started (with --no-wait)',
      'the change was refused or cancelled, or you did not confirm it',
      NO_RING,
    ],
  },
  {
    commands: ['add', 'remove', 'replace', 'weight', 'rebalance'],
    means: [
      'the change finished, or it started (with --no-wait), or its plan was shown (with --dry-run)',
      'the change was refused or cancelled, or you did not confirm it',
      USAGE_OR_UNREACHABLE,
    ],
  },
  {
    commands: ['db'],
    means: [
      'the databases were listed or changed, or began to change (with --no-wait); settings may be pending on absent members (without --timeout)',
      'the change was refused or cancelled, or was still pending after --timeout',
      USAGE_OR_UNREACHABLE,
    ],
  },
  {
    commands: ['quiesce'],
    means: [
      'the member or host can be stopped, or --end succeeded',
      'the request was refused, or stopping is not safe yet',
      USAGE_OR_UNREACHABLE,
    ],
  },
  {
    commands: ['dc'],
    means: ['success', 'the change was refused or cancelled, or you did not confirm it', USAGE_OR_UNREACHABLE],
  },
  {
    commands: ['moves'],
    means: ['success', 'the change does not exist, or has already finished', USAGE_OR_UNREACHABLE],
  },
  {
    commands: ['ring'],
    means: ['success', '–', NO_RING],
  },
  {
    commands: ['inspect', 'fsck'],
    means: ['no damage was found', 'damage was found', 'invalid usage, or the directory could not be examined'],
  },
  {
    commands: ['cert'],
    means: ['the files were created', 'the files could not be created', 'invalid usage'],
  },
  { commands: ['completion'], means: ['success', '–', 'unsupported shell'] },
];

/** The summary of exit codes that `torc --help` shows. */
export const EXIT_CODE_SUMMARY =
  'Exit codes: 0 success; 1 not found, failed or unhealthy; 2 invalid usage, or no node was reachable.';

/** The paragraph on exit codes in the help of one command. */
export function exitCodeHelp(command: string): string {
  const row = EXIT_CODES.find(({ commands }) => commands.includes(command));
  const codes = (row?.means ?? []).flatMap((means, code) => (means === '–' ? [] : [`${code} ${means}`]));
  return `Exit codes: ${codes.join('; ')}.`;
}
