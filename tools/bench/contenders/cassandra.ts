/** Three Cassandra 5 nodes, started from their jars. Each is a replica of every key, and none is a leader. */
import { existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { until } from '@torc/testkit/until';
import { versionOf } from '../machine.ts';
import { NODE_NAMES } from '../ring.ts';
import { freePorts, type ServerProcess, startServer } from '../server-process.ts';
import { openCqlConnection, createTable, reachesAllReplicas } from '../load/cql-connection.ts';
import { type Contender, FORMING_TIMEOUT_MS } from './contender.ts';

/** Packages that Cassandra uses and Java 17 does not open by default. */
const OPENED = [
  ...['io', 'lang', 'lang.module', 'lang.ref', 'nio', 'util'].map((name) => `java.base/java.${name}`),
  ...['loader', 'math', 'misc', 'module', 'ref', 'reflect'].map((name) => `java.base/jdk.internal.${name}`),
  'java.base/sun.nio.ch',
  'jdk.management/com.sun.management.internal',
];

const LOGGING = `<configuration>
  <appender name="out" class="ch.qos.logback.core.ConsoleAppender"><encoder><pattern>%m%n</pattern></encoder></appender>
  <logger name="org.apache.cassandra.transport" level="INFO"/>
  <root level="WARN"><appender-ref ref="out"/></root>
</configuration>`;

export const cassandra: Contender = {
  meaning: 'prepared statements at QUORUM, commitlog_sync batch; its reads are not linearizable',
  warmOperations: 200_000,
  find({ cassandraJars }) {
    const java = versionOf('java') ?? 'none';
    if (!/^1[17]\./.test(java))
      return { missing: `it needs Java 11 or 17 on the PATH, found ${java} (Debian: openjdk-17-jre-headless)` };
    const jars = existsSync(cassandraJars) ? readdirSync(cassandraJars) : [];
    const version = /cassandra(?:-all)?-(5\.[\d.]+)\.jar/.exec(jars.join())?.[1];
    if (version !== undefined) return { software: `Cassandra ${version} on Java ${java}` };
    const fetch = `mvn -q -f ${join(import.meta.dirname, 'cassandra.xml')} dependency:copy-dependencies`;
    return { missing: `its jars are missing; fetch them with: ${fetch} -DoutputDirectory=${cassandraJars}` };
  },
  async start(folder, { cassandraJars }) {
    const ports = await freePorts(2 * NODE_NAMES.length);
    const peerPorts = ports.splice(NODE_NAMES.length);
    const servers = await Promise.all(
      NODE_NAMES.map((name, i) => {
        const port = ports[i] as number;
        return startNode(join(folder, name), cassandraJars, port, settingsOf(i, port, peerPorts));
      }),
    );
    await createTable(ports[0] as number);
    for (const port of ports) {
      const isConnected = async (): Promise<true | undefined> => (await reachesAllReplicas(port)) || undefined;
      await until('each Cassandra node reaches the others', FORMING_TIMEOUT_MS, isConnected);
    }
    return { servers, ports, open: openCqlConnection };
  },
};

/**
 * Returns the configuration of one Cassandra node. Each node has a fixed token and is a seed node, so that all three
 * nodes can start at the same time.
 */
function settingsOf(node: number, port: number, peerPorts: readonly number[]): object {
  const seeds = peerPorts.map((peer) => `127.0.0.1:${peer}`).join(',');
  return {
    cluster_name: 'bench',
    partitioner: 'org.apache.cassandra.dht.Murmur3Partitioner',
    num_tokens: 1,
    initial_token: String((2n ** 64n / 3n) * BigInt(node - 1)),
    commitlog_sync: 'batch',
    listen_address: '127.0.0.1',
    rpc_address: '127.0.0.1',
    native_transport_port: port,
    storage_port: peerPorts[node],
    endpoint_snitch: 'SimpleSnitch',
    seed_provider: [{ class_name: 'org.apache.cassandra.locator.SimpleSeedProvider', parameters: [{ seeds }] }],
    // On a small machine, thousands of concurrent requests exceed the default timeouts.
    read_request_timeout: '20s',
    write_request_timeout: '20s',
  };
}

function startNode(folder: string, jars: string, port: number, settings: object): Promise<ServerProcess> {
  const file = join(folder, 'cassandra.yaml');
  mkdirSync(join(folder, 'triggers'), { recursive: true });
  // JSON is valid YAML.
  writeFileSync(file, JSON.stringify(settings, null, 2));
  writeFileSync(join(folder, 'logback.xml'), LOGGING);
  const args = [
    '-Xms2g',
    '-Xmx2g',
    ...OPENED.map((name) => `--add-opens=${name}=ALL-UNNAMED`),
    `-Dcassandra.config=${pathToFileURL(file).href}`,
    `-Dcassandra.storagedir=${folder}`,
    '-Dcassandra-foreground=yes',
    '-Dcassandra.ring_delay_ms=3000',
    '-Dcassandra.skip_wait_for_gossip_to_settle=0',
    '-cp',
    `${folder}:${jars}/*`,
    'org.apache.cassandra.service.CassandraDaemon',
  ];
  return startServer({ file: 'java', args, ready: /Starting listening for CQL clients/, readyLimitMs: 300_000, port });
}
