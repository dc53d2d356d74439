/** `npm run bench -- pipeline`: a pipeline on one key through a follower, beside the same through the leader. */
import { encodeCommandAsResp, RawRespClient } from '@torc/testkit/clients/raw-client';
import { ErrorReply } from '@torc/testkit/clients/reply-reader';
import { startRing } from '../cluster/contenders/torc.ts';
import { mainFileOf, ringNodeCommands } from '../ring.ts';
import { makeDataRoot, writeResult } from '../run-folder.ts';
import { minMedianMaxOf } from '../statistics.ts';
import type { PipelineBenchOptions } from './options.ts';

const LAYOUTS = ['sharded', 'unsharded'] as const;

export async function benchPipeline(options: PipelineBenchOptions): Promise<void> {
  const nodes = await ringNodeCommands(makeDataRoot(options.dataFolder), mainFileOf());
  const ring = await startRing(nodes.map((node) => ({ ...node, args: [...node.args, '--unsharded', '1-15'] })));
  const clients = await Promise.all(ring.ports.map((port) => RawRespClient.connect(port)));
  const rows: object[] = [];
  for (const [db, layout] of LAYOUTS.entries()) {
    for (const client of clients) await client.command('SELECT', String(db));
    await measureRound(clients, options);
    const rounds: number[][] = [];
    while (rounds.length < options.rounds) rounds.push(await measureRound(clients, options));
    const fastestMs = minMedianMaxOf(rounds.map((times) => Math.min(...times))).median;
    const slowestMs = minMedianMaxOf(rounds.map((times) => Math.max(...times))).median;
    const ratio = minMedianMaxOf(rounds.map((times) => Math.max(...times) / Math.min(...times)));
    console.log(
      `${layout}: ${fastestMs.toFixed(2)} ms through the fastest node, ${slowestMs.toFixed(2)} ms through the slowest; ` +
        `ratio ${ratio.median.toFixed(2)} (${ratio.min.toFixed(2)} to ${ratio.max.toFixed(2)})`,
    );
    rows.push({ layout, fastestMs, slowestMs, ratio });
  }
  for (const client of clients) client[Symbol.dispose]();
  await Promise.all(ring.servers.map((server) => server.stop()));
  writeResult(options.jsonFile, { bench: 'pipeline', length: options.length, rows });
}

/** Returns the median time of a pipeline through each client, in ms. */
async function measureRound(
  clients: readonly RawRespClient[],
  { length, seconds }: PipelineBenchOptions,
): Promise<number[]> {
  const pushes = Array.from({ length }, (_, at) =>
    Buffer.from(encodeCommandAsResp(['RPUSH', 'list', `element ${at}`])),
  );
  const pipeline = Buffer.concat(pushes);
  const lanes = clients.map((client) => ({ client, timesMs: [] as number[] }));
  for (const endMs = performance.now() + seconds * 1000; performance.now() < endMs; ) {
    for (const { client, timesMs } of lanes) {
      const beganMs = performance.now();
      const failure = (await client.sendMany(pipeline, length)).find((reply) => reply instanceof ErrorReply);
      if (failure !== undefined) throw new Error(`RPUSH failed: ${failure.message}`);
      timesMs.push(performance.now() - beganMs);
    }
  }
  return lanes.map(({ timesMs }) => minMedianMaxOf(timesMs).median);
}
