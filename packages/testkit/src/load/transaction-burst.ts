/**
 * A burst of transactions that share a counter and a list, compared with the same transactions from one client in
 * sequence. It runs on real and on simulated rings, and checks that each transaction has taken effect once.
 */
import assert from 'node:assert/strict';
import { connectOnPlatform } from '@torc/client/connect';
import { DEFAULT_PIPELINE_LIMITS, Pipeline } from '@torc/client/connection/pipeline';
import type { ClientPlatform } from '@torc/client/connection/platform';
import { encodeRespCommand } from '@torc/wire/resp/encode-command';
import { ErrorReply, type Reply } from '@torc/wire/resp/reply';

export interface Burst {
  /** `library` uses `Store.transaction`. `redis` uses MULTI on one connection, and retries at once after nil. */
  readonly client: 'library' | 'redis';
  /** Whether a transaction reads the counter, and so can conflict. */
  readonly reads: boolean;
  /** Whether a transaction also has a key of its own, which it uses first. */
  readonly hasOwnKey: boolean;
  /** The counter and the list. They must not exist yet. */
  readonly keys: readonly [counter: string, list: string];
  /** The node of each client. */
  readonly addresses: readonly string[];
  /** Whether the library sends its commands to the leaders, instead of its own node. Default: true. */
  readonly discover?: boolean;
  readonly countPerClient: number;
  /** The number of transactions that run in sequence, half of them before the burst and half after it. */
  readonly soloCount: number;
}

export interface BurstResult {
  readonly soloPerSecond: number;
  readonly burstPerSecond: number;
  /** The longest time for which a client had transactions pending, and committed none. */
  readonly longestWaitMs: number;
  readonly attemptsPerCommit: number;
  readonly errors: readonly string[];
}

interface Client {
  /** Resolves to the number of attempts. */
  transact(ownKey: string): Promise<number>;
  close(): unknown;
}

export async function runBurst(platform: ClientPlatform, burst: Burst): Promise<BurstResult> {
  const { addresses, countPerClient, keys, soloCount } = burst;
  const nowMs = (): number => platform.clock.monotonicMs();
  const open = burst.client === 'library' ? libraryClient : redisClient;
  const clients = await Promise.all(addresses.map(async (address) => open(platform, address, burst)));
  // Without the counter's hash tag, the own keys are spread over all slots.
  const ownPrefix = keys[0].replaceAll(/[{}]/g, '');
  let startedCount = 0;
  const transact = (client: Client): Promise<number> => client.transact(`${ownPrefix}:${(startedCount += 1)}`);
  const runSolo = async (count: number): Promise<number> => {
    const beganMs = nowMs();
    for (let at = 0; at < count; at += 1) await transact(clients[at % clients.length] as Client);
    return nowMs() - beganMs;
  };
  await runSolo(Math.min(clients.length, soloCount));
  let soloMs = await runSolo(soloCount / 2);

  const [beganMs, errors] = [nowMs(), new Array<string>()];
  let [longestWaitMs, attemptCount, commitCount] = [0, 0, 0];
  const startAll = (client: Client): Promise<unknown>[] => {
    let committedMs = beganMs;
    const onCommit = (attempts: number): void => {
      longestWaitMs = Math.max(longestWaitMs, nowMs() - committedMs);
      [committedMs, attemptCount, commitCount] = [nowMs(), attemptCount + attempts, commitCount + 1];
    };
    const onError = (error: unknown): void => void errors.push(String(error));
    return Array.from({ length: countPerClient }, () => transact(client).then(onCommit, onError));
  };
  await Promise.all(clients.flatMap(startAll));
  const burstMs = nowMs() - beganMs;

  soloMs += await runSolo(soloCount / 2);
  for (const client of clients) await client.close();
  if (errors.length === 0) await checkTotals(platform, burst, startedCount);
  return {
    soloPerSecond: (1000 * soloCount) / soloMs,
    burstPerSecond: (1000 * commitCount) / burstMs,
    longestWaitMs,
    attemptsPerCommit: attemptCount / commitCount,
    errors,
  };
}

/** The library's `increment` returns the sum, so only a transaction that overwrites the counter does not read it. */
async function libraryClient(platform: ClientPlatform, address: string, burst: Burst): Promise<Client> {
  const { discover = true, hasOwnKey, keys, reads } = burst;
  const store = await connectOnPlatform(platform, { nodes: [address], discover });
  return {
    async transact(ownKey) {
      let attempts = 0;
      await store.transaction(async (tx) => {
        attempts += 1;
        if (hasOwnKey) await (reads ? tx.increment(ownKey) : tx.put(ownKey, '1'));
        await (reads ? tx.increment(keys[0]) : tx.put(keys[0], ownKey));
        await store.list(keys[1]).in(tx).push(ownKey);
      });
      return attempts;
    },
    close: () => store.close(),
  };
}

/** WATCH belongs to the connection, so the transactions that read run in sequence. The others are pipelined. */
function redisClient(platform: ClientPlatform, address: string, { hasOwnKey, keys, reads }: Burst): Client {
  const [counter, list] = keys;
  const { close, send } = openConnection(platform, address);
  const exec = (ownKey: string, count: string): Promise<Reply> =>
    send('MULTI', ...(hasOwnKey ? [`SET ${ownKey} 1`] : []), count, `RPUSH ${list} ${ownKey}`, 'EXEC');
  const untilCommitted = async (ownKey: string): Promise<number> => {
    for (let attempts = 1; ; attempts += 1) {
      await send(`WATCH ${counter}`);
      if ((await exec(ownKey, `SET ${counter} ${numberIn(await send(`GET ${counter}`)) + 1}`)) !== null)
        return attempts;
    }
  };
  let previous = Promise.resolve(0);
  return {
    transact(ownKey) {
      if (!reads) return exec(ownKey, `INCR ${counter}`).then(() => 1);
      return (previous = previous.catch(() => 0).then(() => untilCommitted(ownKey)));
    },
    close,
  };
}

async function checkTotals(platform: ClientPlatform, burst: Burst, count: number): Promise<void> {
  const { addresses, client, keys, reads } = burst;
  const { close, send } = openConnection(platform, addresses[0] as string);
  const [counter, length] = await Promise.all([send(`GET ${keys[0]}`), send(`LLEN ${keys[1]}`)]);
  close();
  assert.equal(length, count);
  if (reads || client === 'redis') assert.equal(numberIn(counter), count);
}

interface Connection {
  /** Sends a pipeline, and resolves to its last reply. Throws if that is an error. */
  readonly send: (...commands: readonly string[]) => Promise<Reply>;
  readonly close: () => void;
}

function openConnection(platform: ClientPlatform, address: string): Connection {
  const pipeline = new Pipeline(platform, address, DEFAULT_PIPELINE_LIMITS, () => {});
  const ask = (command: string): Promise<Reply> =>
    pipeline.ask(encodeRespCommand(command.split(' ')), { isOver: false, onSend() {} });
  return {
    async send(...commands) {
      const reply = (await Promise.all(commands.map(ask))).at(-1) as Reply;
      if (reply instanceof ErrorReply) throw new Error(reply.text);
      return reply;
    },
    close: () => pipeline.close(),
  };
}

function numberIn(reply: Reply): number {
  return reply === null ? 0 : Number(Buffer.from(reply as Uint8Array).toString());
}
