/** The parts of error messages for a node that an application has started with `open` or `cluster`. */
import type { Advice } from '@torc/base/advice';

export const LIBRARY_ADVICE: Advice = {
  directoryInUse: ({ problem, isThisProcess }) =>
    isThisProcess
      ? 'is in use by this process: share the store or cluster that has it open, or close that first. To survive a hot reload, keep it in a global: await (globalThis.torc ??= open(directory))'
      : `${problem}: close it there first, or open another directory. To share data between processes, run a server and use connect()`,
  memberDirectory: () =>
    'open() cannot use the directory of a ring member. Reopen it with cluster() if that created it, or else start its server and use connect()',
  wrongMember: 'each subdirectory of the option directory must keep the name of its node',
  valueLimit: 'the fixed limit of an embedded store',
  overBudget: ' Delete keys, raise the option maxmemoryBytes, or choose a maxmemoryPolicy that evicts keys',
  hintMemoryLimit: '',
  hintAgeLimit: 'allowed',
  unshard: (db) => `the option unsharded: [${db}] of a new cluster`,
};
