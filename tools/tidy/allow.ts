/**
 * Advice that was declined, each with its reason. An entry that declines nothing any more is a finding itself, so that
 * the list only holds what is true today.
 */
export interface Allowed {
  readonly rule: 'file-length' | 'function-length';
  readonly path: string;
  /** `file`, or the name of the function. */
  readonly subject: string;
  /** Why this one is better long, in a sentence. */
  readonly reason: string;
}

export const allowed: readonly Allowed[] = [
  {
    rule: 'file-length',
    path: 'packages/server/src/log/events.ts',
    subject: 'file',
    reason: 'It is one table, and the types of all fields are inferred from that literal.',
  },
  {
    rule: 'file-length',
    path: 'packages/server/src/resp/connection.ts',
    subject: 'file',
    reason:
      'The loop over commands and every reason to stop it share their state; its other parts are in `connection/`.',
  },
  {
    rule: 'file-length',
    path: 'packages/storage/src/engine.ts',
    subject: 'file',
    reason: 'It is the one entry point to the parts of the engine: wiring and short delegations.',
  },
  {
    rule: 'file-length',
    path: 'packages/storage/src/commit-log/commit-log.ts',
    subject: 'file',
    reason: 'The way of a batch to the disk is one state machine; files, rolls, timers and waits are carved out of it.',
  },
  {
    rule: 'file-length',
    path: 'packages/node/src/replication/leader-ring.ts',
    subject: 'file',
    reason: 'It ties the protocol to the turns of the node and decides nothing; most of its lines are wiring.',
  },
];
