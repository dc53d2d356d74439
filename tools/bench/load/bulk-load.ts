/** Writes the keys of a dataset as fast as the servers accept them, with pipelines on several connections. */
import { connect } from 'node:net';
import { REPLY_TIMEOUT_MS } from './load-connection.ts';
import type { Dataset } from './dataset.ts';

const CONNECTIONS = 8;
const MAX_DEPTH = 200;
const PIPELINE_VALUE_BYTES = 64 * 1024;
const OK = '+OK\r\n';
const ALL_OK = Buffer.from(OK.repeat(MAX_DEPTH));
const READ = Buffer.alloc(64 * 1024);

interface Progress {
  nextKey: number;
  readonly endKey: number;
  slowestPipelineMs: number;
}

/**
 * Writes the keys from `firstKey` up to `endKey`, exclusive, and returns the longest wait for one pipeline in ms.
 * Rejects at the first reply other than OK.
 */
export async function bulkLoad(
  ports: readonly number[],
  dataset: Dataset,
  firstKey: number = 0,
  endKey: number = dataset.keys,
): Promise<number> {
  const progress = { nextKey: firstKey, endKey, slowestPipelineMs: 0 };
  await Promise.all(
    Array.from({ length: CONNECTIONS }, (_, n) => sendPipelines(ports[n % ports.length] as number, dataset, progress)),
  );
  return progress.slowestPipelineMs;
}

function sendPipelines(port: number, dataset: Dataset, progress: Progress): Promise<void> {
  const depth = Math.max(1, Math.min(MAX_DEPTH, Math.floor(PIPELINE_VALUE_BYTES / dataset.valueBytes)));
  const setBytes = dataset.setTemplate.length;
  const pipeline = Buffer.from(dataset.setTemplate.repeat(depth));
  let [count, receivedBytes, sentMs] = [0, 0, 0];
  return new Promise((resolve, reject) => {
    const send = (): void => {
      count = Math.min(depth, progress.endKey - progress.nextKey);
      if (count === 0) {
        socket.destroy();
        resolve();
        return;
      }
      for (let n = 0; n < count; n += 1) dataset.patchSet(pipeline, n * setBytes, progress.nextKey + n);
      progress.nextKey += count;
      receivedBytes = 0;
      sentMs = performance.now();
      socket.write(pipeline.subarray(0, count * setBytes));
    };
    const read = (length: number): true => {
      const end = Math.min(receivedBytes + length, count * OK.length);
      if (READ.compare(ALL_OK, receivedBytes, end, 0, length) !== 0) {
        const text = READ.toString('latin1', 0, length).replaceAll(OK, '').split('\r\n')[0];
        socket.destroy(new Error(`a SET of the load failed: ${text}`));
        return true;
      }
      receivedBytes = end;
      if (receivedBytes < count * OK.length) return true;
      progress.slowestPipelineMs = Math.max(progress.slowestPipelineMs, performance.now() - sentMs);
      send();
      return true;
    };
    const socket = connect({ host: '127.0.0.1', port, noDelay: true, onread: { buffer: READ, callback: read } }, send);
    socket.setTimeout(REPLY_TIMEOUT_MS, () => socket.destroy(new Error(`no reply within ${REPLY_TIMEOUT_MS} ms`)));
    socket.on('error', reject).on('end', () => reject(new Error('the server closed a connection of the load')));
  });
}
