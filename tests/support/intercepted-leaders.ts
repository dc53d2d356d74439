/** Wraps a node's `RouterApi`, so that a test can intercept every command and choose its outcome. */
import type { RouterApi, RoutedRequest, RequestOutcome } from '@torc/ring/request';

/** Intercepts a command. Call `carry` to run it normally, or `ended` to finish it with a chosen outcome. */
export type Interceptor = (command: RoutedRequest, ended: (outcome: RequestOutcome) => void, carry: () => void) => void;

export interface InterceptedLeaders extends RouterApi {
  interceptor: Interceptor;
  /** Re-enables the fast path for new connections: where possible, commands run locally without being intercepted. */
  enableFastPath(): void;
  leads(partition: number): boolean;
}

export function interceptLeaders(real: RouterApi, actor: number): InterceptedLeaders {
  const leaders: InterceptedLeaders = {
    interceptor: (_command, _ended, carry) => carry(),
    isSaturatedFor: (oldest) => real.isSaturatedFor(oldest),
    enableFastPath: () => void Object.assign(leaders, { local: real.local, directHints: real.directHints }),
    leads: (partition) => real.leaderOf(partition) === actor,
    run: (request) =>
      leaders.interceptor(
        request,
        (outcome) => request.onEnd(outcome),
        () => real.run(request),
      ),
    // An intercepted request may never reach the router, so none can follow it.
    onClientLeft: () => real.onClientLeft(),
    mayFollow: () => false,
    partitionAt: (db, position) => real.partitionAt(db, position),
    rangeIdAt: (db, position) => real.rangeIdAt(db, position),
    admits: (partition, db) => real.admits(partition, db),
    mayRunWithoutLeader: (db, level) => real.mayRunWithoutLeader(db, level),
    pauseOf: (db) => real.pauseOf(db),
    leaderOf: (partition) => real.leaderOf(partition),
    // Disable the local fast paths, so that every command goes through `run`.
    local: { begin: () => false, end: () => true, cancel: () => {}, readsLocalReplica: false },
    directHints: { begin: () => undefined, end: () => false },
  };
  return leaders;
}
