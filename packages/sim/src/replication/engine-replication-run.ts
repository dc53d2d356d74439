/**
 * Runs the replication simulation on real storage engines instead of in-memory stores. In half of the runs all nodes
 * occasionally lose power together, so that acknowledged writes survive only on disk.
 */
import { SimCoverageAndFaultProbe } from '../probe.ts';
import { SimRandom } from '../random.ts';
import { SimEngineReplicaStore } from './sim-engine-replica-store.ts';
import { ReplicationRun, type ReplicationRunResult } from './replication-run.ts';
import { DEFAULT_RUN_OPTIONS, type ReplicationRunOptions } from './run-options.ts';

/**
 * A limit on the size of replication messages, in bytes. It is slightly too small for a message to hold two of the
 * storage engine's records.
 */
const TWO_RECORDS = 140;

export async function runReplicationOnStorageEngines(options: ReplicationRunOptions): Promise<ReplicationRunResult> {
  const { messageBytes, nodes, planted, seed } = { ...DEFAULT_RUN_OPTIONS, ...options };
  const random = new SimRandom(seed).fork('engines');
  const probe = new SimCoverageAndFaultProbe({ random: random.fork('probe'), cruelty: 0.2, planted });
  const stores: SimEngineReplicaStore[] = [];
  for (let node = 0; node < nodes; node += 1)
    stores.push(await SimEngineReplicaStore.open(node, random.fork(`node ${node}`), probe));
  const powerCuts = seed % 2 === 0 ? 0.0015 : 0;
  // The smallest message size limit is chosen for the in-memory store's records. The storage engine's records are
  // larger, so raise the limit until one of them fits.
  const isTight = messageBytes < TWO_RECORDS;
  const limit = isTight ? { messageBytes: TWO_RECORDS } : {};
  const run = new ReplicationRun({ powerCuts, ...options, ...limit, stores });
  for (const wait of run.live()) await wait;
  return { violations: run.result.violations, counts: new Map([...probe.counts, ...run.result.counts]) };
}
