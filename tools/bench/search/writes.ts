/** Times the writing of numbered items by concurrent, pipelining clients. Each item is its own synced transaction. */
import { encodeCommandAsResp } from '@torc/testkit/clients/raw-client';
import { PipelinedConnection } from '../commands/pipelined-connection.ts';
import { rateResult, type Result } from './result.ts';

export const WRITERS = 50;
const PIPELINE = 16;

/** Writes the items with these numbers in one pipeline. */
type Writer = (numbers: readonly number[]) => Promise<unknown>;

/** Writes the items below `count`. A writer encodes its next pipeline while the server works on those of the others. */
export async function timeWrites(writers: readonly Writer[], count: number): Promise<Result> {
  const beganMs = performance.now();
  let next = 0;
  const work = async (write: Writer): Promise<void> => {
    while (next < count) await write(Array.from({ length: Math.min(PIPELINE, count - next) }, () => next++));
  };
  await Promise.all(writers.map(work));
  return rateResult(count, performance.now() - beganMs);
}

export async function timeRespWrites(
  port: number,
  count: number,
  commandOf: (n: number) => readonly (string | Uint8Array)[],
): Promise<Result> {
  using connections = new DisposableStack();
  const openWriter = async (): Promise<Writer> => {
    const connection = connections.use(await PipelinedConnection.open(port));
    return (numbers) =>
      connection.exchange(Buffer.concat(numbers.map((n) => encodeCommandAsResp(commandOf(n)))), numbers.length);
  };
  return await timeWrites(await Promise.all(Array.from({ length: WRITERS }, openWriter)), count);
}
