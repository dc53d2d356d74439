/** A Torc ring and a Redis Cluster behind one interface, so that the same events can happen to both. */
import assert from 'node:assert/strict';
import { RedisProcess } from '@torc/testkit/processes/redis-process';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { ErrorReply, type Reply, replyToText } from '@torc/testkit/clients/reply-reader';
import { waitUntilReplicasCaughtUp, TorcRing } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';
import { KEY_TAGS } from './cluster-probe.ts';

const LIMIT_MS = 120_000;

/**
 * A cluster under test. Each event method resolves when the cluster has finished reacting. Events happen in the order
 * listed here, and some may be left out.
 */
export interface Cluster extends AsyncDisposable {
  /** The port of a node that no event touches. */
  readonly seedPort: number;
  /** A fourth master takes some of the slots. */
  join(): Promise<void>;
  /** The second master hands its slots to replicas, and keeps running. */
  quiesce(): Promise<void>;
  /** The fourth master hands its slots back and stops. */
  leave(): Promise<void>;
  /** The third master is killed. */
  killOne(): Promise<void>;
  /** Kills a majority of the nodes. Undefined for a cluster that cannot serve without a majority. */
  readonly killMajority?: () => Promise<void>;
}

async function ask(port: number, ...words: readonly (string | number)[]): Promise<Reply> {
  using client = await RawRespClient.connect(port);
  const reply = await client.command(...words.map(String));
  if (reply instanceof ErrorReply) assert.fail(`${words.join(' ')}: ${reply.message}`);
  return reply;
}

/** Waits until the reply of every node to a subcommand of CLUSTER satisfies `holds`. */
async function waitForReplies(
  ports: readonly number[],
  subcommand: string,
  holds: (text: string) => boolean,
): Promise<void> {
  await until(`CLUSTER ${subcommand} satisfies ${String(holds)}`, LIMIT_MS, async () => {
    const replies = await Promise.all(ports.map((port) => ask(port, 'CLUSTER', subcommand)));
    return replies.every((reply) => holds(replyToText(reply)));
  });
}

export async function startTorc(...flags: readonly string[]): Promise<Cluster> {
  const ring = await TorcRing.start({ layout: 'sharded', flags });
  const seedPort = ring.node(1).port;
  const changesEnded = (): Promise<unknown> =>
    until('all changes have ended', LIMIT_MS, async () => {
      const changes = await ring.changes();
      return changes.length > 0 && changes.every(({ state }) => state === 'done');
    });
  return {
    seedPort,
    async join() {
      await ring.join('n4', ...flags);
      await changesEnded();
      await waitUntilReplicasCaughtUp(ring.nodes);
    },
    async quiesce() {
      await ask(seedPort, 'TORC.QUIESCE', 'n2', 3_600_000);
      await until('n2 leads nothing', LIMIT_MS, async () => {
        const { leads } = JSON.parse(replyToText(await ask(seedPort, 'TORC.QUIESCE', 'n2'))) as { leads: number };
        return leads === 0;
      });
    },
    async leave() {
      await ask(seedPort, 'TORC.CHANGE', 'APPLY', 'REMOVE', 'n4');
      await changesEnded();
      await ring.waitUntilRemoved(ring.node('n4'));
    },
    async killOne() {
      await ring.node(3).kill();
      await ring.waitForFailover();
    },
    async killMajority() {
      await ask(seedPort, 'TORC.DB', 'LEVELS', 0, 'READ', 'sloppy', 'WRITE', 'sloppy');
      await ring.node(2).kill();
      await ring.waitForNodesUp(1, 1);
    },
    [Symbol.asyncDispose]: () => ring[Symbol.asyncDispose](),
  };
}

/** Three masters with a replica each. */
export async function startRedis(): Promise<Cluster> {
  const flags = ['--cluster-enabled', 'yes', '--cluster-node-timeout', '3000', '--repl-diskless-sync-delay', '0'];
  const nodes: RedisProcess[] = [];
  for (let n = 0; n < 7; n += 1)
    nodes.push(await RedisProcess.start(...flags, '--cluster-allow-replica-migration', 'no'));
  const portOf = (at: number): number => (nodes[at] as RedisProcess).port;
  const ids = await Promise.all(nodes.map(async ({ port }) => replyToText(await ask(port, 'CLUSTER', 'MYID'))));
  const idOf = (port: number): string => ids[nodes.findIndex((node) => node.port === port)] as string;
  const [first, second, third, fourth] = [portOf(0), portOf(1), portOf(2), portOf(6)];
  const founders = [0, 1, 2, 3, 4, 5].map(portOf);
  const knows = (count: number) => (text: string) =>
    text.trim().split('\n').length === count && !/handshake/.test(text);

  await ask(first, 'CLUSTER', 'ADDSLOTSRANGE', 0, 5460);
  await ask(second, 'CLUSTER', 'ADDSLOTSRANGE', 5461, 10922);
  await ask(third, 'CLUSTER', 'ADDSLOTSRANGE', 10923, 16383);
  for (const [at, port] of founders.entries()) await ask(port, 'CLUSTER', 'SET-CONFIG-EPOCH', at + 1);
  for (const port of founders.slice(1)) await ask(port, 'CLUSTER', 'MEET', '127.0.0.1', first);
  await waitForReplies(founders, 'NODES', knows(6));
  for (const at of [0, 1, 2]) await ask(portOf(at + 3), 'CLUSTER', 'REPLICATE', idOf(portOf(at)));
  await waitForReplies(founders, 'NODES', (text) => text.match(/slave/g)?.length === 3);
  await waitForReplies(founders, 'INFO', (text) => text.includes('cluster_state:ok'));
  for (const port of founders.slice(3)) {
    const isLinked = async (): Promise<boolean> =>
      replyToText(await ask(port, 'INFO')).includes('master_link_status:up');
    await until('a replica is in sync', LIMIT_MS, isLinked);
  }

  const allSlots = await Promise.all(KEY_TAGS.map(async (tag) => Number(await ask(first, 'CLUSTER', 'KEYSLOT', tag))));
  const moveSlots = async (from: number, to: number): Promise<void> => {
    for (const slot of allSlots.filter((one) => one <= 5460)) {
      await ask(to, 'CLUSTER', 'SETSLOT', slot, 'IMPORTING', idOf(from));
      await ask(from, 'CLUSTER', 'SETSLOT', slot, 'MIGRATING', idOf(to));
      const keys = ((await ask(from, 'CLUSTER', 'GETKEYSINSLOT', slot, 1000)) as Reply[]).map(replyToText);
      if (keys.length > 0) await ask(from, 'MIGRATE', '127.0.0.1', to, '', 0, LIMIT_MS, 'KEYS', ...keys);
      for (const port of [to, from]) await ask(port, 'CLUSTER', 'SETSLOT', slot, 'NODE', idOf(to));
    }
  };
  /** The node's line in CLUSTER NODES ends with slots. */
  const isMaster = (port: number) => (text: string) => new RegExp(`:${port}@.* connected \\d`).test(text);

  return {
    seedPort: first,
    async join() {
      await ask(fourth, 'CLUSTER', 'MEET', '127.0.0.1', first);
      await waitForReplies([...founders, fourth], 'NODES', knows(7));
      await waitForReplies([fourth], 'INFO', (text) => text.includes('cluster_state:ok'));
      await moveSlots(first, fourth);
      await waitForReplies(founders, 'NODES', isMaster(fourth));
    },
    async quiesce() {
      await ask(portOf(4), 'CLUSTER', 'FAILOVER');
      await waitForReplies(founders, 'NODES', isMaster(portOf(4)));
    },
    async leave() {
      await moveSlots(fourth, first);
      await waitForReplies(founders, 'NODES', (text) => !isMaster(fourth)(text));
      for (const port of founders) await ask(port, 'CLUSTER', 'FORGET', idOf(fourth));
      await nodes[6]?.[Symbol.asyncDispose]();
    },
    async killOne() {
      await nodes[2]?.[Symbol.asyncDispose]();
      const survivors = founders.filter((port) => port !== third);
      await waitForReplies(survivors, 'NODES', isMaster(portOf(5)));
      await waitForReplies(survivors, 'INFO', (text) => text.includes('cluster_state:ok'));
    },
    async [Symbol.asyncDispose]() {
      await Promise.all(nodes.map((node) => node[Symbol.asyncDispose]()));
    },
  };
}
