/**
 * `npm run bench -- NAME [options]`: the benchmarks, which compare Torc with the alternatives that a user might choose.
 *
 * They are run manually, and their results are quoted with the machine. They are not tests, because a test that depends
 * on speed would fail on slower machines.
 */
import { benchAbusiveClients } from './abuse/abuse.ts';
import { abuseHelp, parseAbuseOptions } from './abuse/options.ts';
import { benchBackup } from './backup/backup.ts';
import { backupHelp, parseBackupOptions } from './backup/options.ts';
import { benchCluster } from './cluster/cluster.ts';
import { clusterHelp, parseClusterOptions } from './cluster/options.ts';
import { benchEngine } from './engine/engine.ts';
import { engineHelp, parseEngineOptions } from './engine/options.ts';
import { benchFailover } from './failover/failover.ts';
import { failoverHelp, parseFailoverOptions } from './failover/options.ts';
import { benchGrow } from './grow/grow.ts';
import { growHelp, parseGrowOptions } from './grow/options.ts';
import { benchHttp } from './http/http.ts';
import { httpHelp, parseHttpOptions } from './http/options.ts';
import { benchImport } from './import/import.ts';
import { importHelp, parseImportOptions } from './import/options.ts';
import { benchOpen } from './open/open.ts';
import { openHelp, parseOpenOptions } from './open/options.ts';
import { overloadHelp, parseOverloadOptions } from './overload/options.ts';
import { benchOverload } from './overload/overload.ts';
import { pageHelp, parsePageOptions } from './page/options.ts';
import { benchPage } from './page/page.ts';
import { parsePausesOptions, pausesHelp } from './pauses/options.ts';
import { benchPauses } from './pauses/pauses.ts';
import { parsePipelineOptions, pipelineHelp } from './pipeline/options.ts';
import { benchPipeline } from './pipeline/pipeline.ts';
import { parseProfileOptions, profileHelp } from './profile/options.ts';
import { benchProfile } from './profile/profile.ts';
import { parsePubSubOptions, pubsubHelp } from './pubsub/options.ts';
import { benchPubSub } from './pubsub/pubsub.ts';
import { parseRecoveryOptions, recoveryHelp } from './recovery/options.ts';
import { benchRecovery } from './recovery/recovery.ts';
import { parseRespOptions, respHelp } from './resp/options.ts';
import { benchResp } from './resp/resp.ts';
import { parseCatchUpOptions, catchUpHelp } from './return/options.ts';
import { benchCatchUp } from './return/return.ts';
import { parseScaleOptions, scaleHelp } from './scale/options.ts';
import { parseQueueOptions, queueHelp } from './queue/options.ts';
import { benchQueue } from './queue/queue.ts';
import { benchScale } from './scale/scale.ts';
import { parseScriptOptions, scriptHelp } from './script/options.ts';
import { benchScript } from './script/script.ts';
import { benchCollections } from './collections/collections.ts';
import { collectionsHelp, parseCollectionsOptions } from './collections/options.ts';

const help = `npm run bench -- NAME [options]

  resp      one node over RESP beside Redis, Valkey and the floor of the runtime
  cluster   a ring beside Redis, Valkey, etcd, Cassandra, an earlier Torc and the floor
  http      a GET over HTTP beside one over RESP, and the start time with and without HTTP
  pubsub    delivery of messages to many subscribers, beside Redis
  script    a rate limiter's Lua script on one node and on a ring, beside Redis
  collections  hashes, lists, sets, sorted sets and streams on one node, beside Redis
  queue     BullMQ's jobs a second on one node and on a ring, beside Redis
  pipeline  a pipeline on one key through a follower, beside the same through the leader
  import    torc import into a ring, beside redis-cli --pipe
  page      the processor time that an open live page costs
  scale     messages and syncs for a SET in simulated rings of 9, 30 and 100 nodes
  profile   where a node and a ring spend their processor time
  backup    a full backup beside cp, and the size of an incremental one
  engine    the engine beside other stores that a program embeds: classic-level, lmdb, better-sqlite3
  open      opening a large store, cleanly and after kill -9; memory and amplification while it is used
  pauses    garbage collections and stalls of the event loop in a ring under load
  abuse     how long others wait while clients ask for much and do not read; memory
  failover  how long clients wait when the leader of their keys is killed
  return    how long a node takes to get the writes that it missed, and what clients notice
  recovery  how the time after a crash of all nodes, and the bytes read for a return, grow with the data
  grow      how fast a new node is filled, beside cp, and what clients notice
  overload  goodput and refusals of a ring that is offered more than it can do

npm run bench -- NAME --help shows the options of one.
`;

// On SIGINT or SIGTERM, call `process.exit`, so that the 'exit' handlers stop the servers and remove their data.
for (const [signal, code] of [
  ['SIGINT', 130],
  ['SIGTERM', 143],
] as const) {
  process.on(signal, () => process.exit(code));
}

const benches: Readonly<Record<string, (args: readonly string[]) => Promise<void>>> = {
  resp: (args) => run(parseRespOptions(args), respHelp, benchResp),
  cluster: (args) => run(parseClusterOptions(args), clusterHelp, benchCluster),
  http: (args) => run(parseHttpOptions(args), httpHelp, benchHttp),
  pubsub: (args) => run(parsePubSubOptions(args), pubsubHelp, benchPubSub),
  script: (args) => run(parseScriptOptions(args), scriptHelp, benchScript),
  collections: (args) => run(parseCollectionsOptions(args), collectionsHelp, benchCollections),
  queue: (args) => run(parseQueueOptions(args), queueHelp, benchQueue),
  pipeline: (args) => run(parsePipelineOptions(args), pipelineHelp, benchPipeline),
  import: (args) => run(parseImportOptions(args), importHelp, benchImport),
  page: (args) => run(parsePageOptions(args), pageHelp, benchPage),
  scale: (args) => run(parseScaleOptions(args), scaleHelp, benchScale),
  profile: (args) => run(parseProfileOptions(args), profileHelp, benchProfile),
  backup: (args) => run(parseBackupOptions(args), backupHelp, benchBackup),
  engine: (args) => run(parseEngineOptions(args), engineHelp, benchEngine),
  open: (args) => run(parseOpenOptions(args), openHelp, benchOpen),
  pauses: (args) => run(parsePausesOptions(args), pausesHelp, benchPauses),
  abuse: (args) => run(parseAbuseOptions(args), abuseHelp, benchAbusiveClients),
  failover: (args) => run(parseFailoverOptions(args), failoverHelp, benchFailover),
  return: (args) => run(parseCatchUpOptions(args), catchUpHelp, benchCatchUp),
  recovery: (args) => run(parseRecoveryOptions(args), recoveryHelp, benchRecovery),
  grow: (args) => run(parseGrowOptions(args), growHelp, benchGrow),
  overload: (args) => run(parseOverloadOptions(args), overloadHelp, benchOverload),
};

async function run<Options>(
  options: Options | undefined,
  help: string,
  bench: (options: Options) => Promise<void>,
): Promise<void> {
  if (options === undefined) process.stdout.write(help);
  else await bench(options);
}

const [name = '', ...args] = process.argv.slice(2);
const bench = Object.hasOwn(benches, name) ? benches[name] : undefined;
if (bench === undefined) {
  const asked = name === '--help' || name === 'help';
  process[asked ? 'stdout' : 'stderr'].write(help);
  process.exitCode = asked ? 0 : 2;
} else {
  try {
    await bench(args);
  } catch (error) {
    process.stderr.write(`bench: ${error instanceof Error ? error.message : String(error)}\n`);
    // Exit explicitly, because servers that are still running would keep this process alive.
    process.exit(1);
  }
}
