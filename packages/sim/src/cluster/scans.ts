/**
 * Scans a whole database while other clients write, and checks the result. Each page of the scan is fetched from a
 * random node.
 */
import type { Level } from '@torc/base/consistency-level';
import type { Reply } from '@torc/wire/resp/reply';
import { isCollectionKey } from './collections/key-names.ts';
import { CACHED_KEY_PREFIX } from './tracking/cached-keys.ts';
import { LOAD_KEY_PREFIX } from '../load/write-workloads.ts';
import type { SimRandom } from '../random.ts';
import { LWW_DB } from './buckets.ts';
import {
  wasServedByLeader,
  completedBeforeOtherCallStarted,
  type CompletedCall,
  type CallLog,
  type CallInterval,
} from './call-log.ts';
import type { ClusterWorld } from './cluster-world.ts';
import { isArrayReply, bulkStringsOf, type RequestResult } from './requests.ts';
import { TRANSACTION_KEY_PREFIX } from './transactions/key-commands.ts';
import { WATCHED_KEY_PREFIX } from './watch-workload.ts';

const MAX_FAILURES = 3;
/** The writes of these keys are not in the call log, because their workloads have checkers of their own. */
const UNLOGGED_PREFIXES = ['fed:', CACHED_KEY_PREFIX, TRANSACTION_KEY_PREFIX, WATCHED_KEY_PREFIX, LOAD_KEY_PREFIX];

export function isLoggedKey(key: string): boolean {
  return !isCollectionKey(key) && !UNLOGGED_PREFIXES.some((one) => key.startsWith(one));
}

/**
 * Scans a whole database with SCAN, one page of keys at a time. Returns undefined if the scan was abandoned because too
 * many SCAN commands failed.
 */
export async function scanDatabase(
  world: ClusterWorld,
  log: CallLog,
  random: SimRandom,
  level: Level,
): Promise<ScanResult | undefined> {
  const invoked = log.now();
  const keys = new Set<string>();
  const count = random.pick(['3', '10', '100']);
  for (let cursor = '0', failures = 0; failures < MAX_FAILURES;) {
    const at = random.pick(world.members);
    const connection = at.member && at.connect();
    const step = { args: ['SCAN', cursor, 'COUNT', count], parse: parsePage };
    const [page] = (await connection?.send({ db: LWW_DB, level }, [step])) ?? [];
    connection?.close();
    if (page?.outcome === 'applied') {
      for (const key of page.values.slice(1)) if (isLoggedKey(key)) keys.add(key);
      cursor = page.values[0] as string;
      if (cursor === '0') return { keys, invoked, replied: log.now() };
    } else failures += 1;
  }
  return undefined;
}

/** Parses a SCAN reply into an answer whose values are the next cursor followed by the keys. */
function parsePage(reply: Reply): RequestResult | undefined {
  const values = isArrayReply(reply)
    ? bulkStringsOf(reply.flatMap((item) => (isArrayReply(item) ? item : [item])))
    : undefined;
  return values && { outcome: 'applied', values };
}

export interface ScanResult extends CallInterval {
  readonly keys: ReadonlySet<string>;
  /** Selects the keys that were asked for. Default: all. */
  readonly covers?: (key: string) => boolean;
}

/**
 * Checks the result of a database scan, and returns the violations. The scan must return every key that had a value for
 * the scan's whole duration, and no key that was absent for the whole duration.
 */
export function checkScan(scan: ScanResult, calls: readonly CompletedCall[]): readonly string[] {
  const writes = calls.filter(
    (call) =>
      call.db === LWW_DB &&
      call.kind !== 'read' &&
      call.answer.outcome !== 'rejected' &&
      !completedBeforeOtherCallStarted(scan, call),
  );
  const covered = writes.map(({ key }) => key).filter((key) => scan.covers?.(key) !== false);
  return [...new Set([...scan.keys, ...covered])].flatMap((key) => {
    const own = writes.filter((write) => write.key === key || write.twin === key);
    const settled = own.filter(
      (write) =>
        wasServedByLeader(write) && write.context === undefined && completedBeforeOtherCallStarted(write, scan),
    );
    const current = own.filter(
      (write) => !wasServedByLeader(write) || !settled.some((later) => completedBeforeOtherCallStarted(write, later)),
    );
    const sets = ({ kind, value }: CompletedCall): boolean => kind === 'increment' || value !== undefined;
    const what = `the scan from ${scan.invoked.atMs.toFixed(1)} ms`;
    if (scan.keys.has(key)) return current.some(sets) ? [] : [`${what} returns ${key}, which had no value`];
    const stays = settled.length > 0 && current.every((write) => sets(write) && write.expiresAtMs === undefined);
    return stays ? [`${what} misses ${key}, which had a value throughout`] : [];
  });
}
