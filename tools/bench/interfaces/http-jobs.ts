/** Reads and writes over HTTP, each with its equivalent in RESP. */
import { Agent, type IncomingMessage, request } from 'node:http';
import { buffer } from 'node:stream/consumers';
import type { Redis } from 'ioredis';
import { type Job, runPipeline } from './job.ts';

const KEYS = 1000;
const PIPELINE = 100;
const SIZES = [
  { title: '100 bytes', bytes: 100, operations: 20_000 },
  { title: '64 KiB', bytes: 65_536, operations: 3000 },
];

/** HTTP gets as many connections as there are `clients`. */
export function httpJobs(port: number, clients: readonly Redis[]): Job[] {
  const agent = new Agent({ keepAlive: true });
  const send = async (method: string, path: string, body?: Buffer | string): Promise<void> => {
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      request({ agent, host: '127.0.0.1', port, method, path }, resolve).on('error', reject).end(body);
    });
    const content = await buffer(response);
    if ((response.statusCode ?? 0) >= 300) throw new Error(`${method} ${path} failed: ${content.toString()}`);
  };
  const repeat = (times: number, call: (key: string, client: Redis) => Promise<unknown>) => (): Promise<unknown> => {
    let done = 0;
    const loop = async (client: Redis): Promise<void> => {
      while (done < times) await call(`http:${done++ % KEYS}`, client);
    };
    return Promise.all(clients.map(loop));
  };
  const keyJobs = SIZES.flatMap(({ title, bytes, operations }): Job[] => {
    const value = Buffer.alloc(bytes, 'v');
    const put = {
      name: `PUT of ${title}`,
      operations,
      other: repeat(operations, (key) => send('PUT', `/v1/keys/${key}`, value)),
      resp: repeat(operations, (key, client) => client.set(key, value)),
    };
    const get = {
      name: `GET of ${title}`,
      operations,
      other: repeat(operations, (key) => send('GET', `/v1/keys/${key}`)),
      resp: repeat(operations, (key, client) => client.getBuffer(key)),
    };
    return [put, get];
  });
  const sets = Array.from({ length: PIPELINE }, (_, n) => ['set', `http:${n}`, 'v'.repeat(100)]);
  const pipeline = {
    name: `POST /pipeline of ${PIPELINE} SETs`,
    operations: 1000 * PIPELINE,
    other: repeat(1000, () => send('POST', '/pipeline', JSON.stringify(sets))),
    resp: repeat(1000, (_, client) => runPipeline(client, sets)),
  };
  return [...keyJobs, pipeline];
}
