/** Wraps a node's `LeaderApi`, so that a test can intercept every command and choose its outcome. */
import type { LeaderApi, RoutedRequest, RequestOutcome } from '@torc/node/request';

/** Intercepts a command. Call `carry` to run it normally, or `ended` to finish it with a chosen outcome. */
export type Meddling = (command: RoutedRequest, ended: (outcome: RequestOutcome) => void, carry: () => void) => void;

export interface MeddledLeaders extends LeaderApi {
  meddling: Meddling;
  /** Re-enables the fast path for new connections: where possible, commands run locally without being intercepted. */
  stepAside(): void;
  leads(partition: number): boolean;
}

export function meddled(real: LeaderApi, actor: number): MeddledLeaders {
  const leaders: MeddledLeaders = {
    meddling: (_command, _ended, carry) => carry(),
    stepAside: () => void Object.assign(leaders, { local: real.local }),
    leads: (partition) => real.leaderOf(partition) === actor,
    run: (request) =>
      leaders.meddling(
        request,
        (outcome) => request.onEnd(outcome),
        () => real.run(request),
      ),
    // An intercepted request may never reach the router, so none can follow it.
    mayFollow: () => false,
    partitionAt: (db, position) => real.partitionAt(db, position),
    arcAt: (db, position) => real.arcAt(db, position),
    admits: (partition, db) => real.admits(partition, db),
    pauseOf: (db) => real.pauseOf(db),
    leaderOf: (partition) => real.leaderOf(partition),
    // Disable the local fast path, so that every command goes through `run`.
    local: { begin: () => false, end: () => true, cancel: () => {}, readsCopy: false },
  };
  return leaders;
}
