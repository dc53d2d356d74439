/**
 * A load generator connection for etcd's gRPC API. Each Put or Range call is an HTTP/2 stream, and a pipeline is a
 * group of concurrent calls on one connection. A Range is linearizable by default. The protobuf fields are encoded by
 * hand to keep the client's CPU cost low. Their numbers are from etcd's `api/etcdserverpb/rpc.proto`:
 *
 *     message PutRequest    { bytes key = 1; bytes value = 2; }
 *     message RangeRequest  { bytes key = 1; bytes range_end = 2; ...; bool keys_only = 8; }
 *     message RangeResponse { ...; repeated KeyValue kvs = 2; int64 count = 4; }
 *     message WatchRequest  { WatchCreateRequest create_request = 1; }, which begins like a RangeRequest
 *     message KeyValue      { ...; bytes value = 5; }
 */
import { once } from 'node:events';
import { type ClientHttp2Session, connect, type IncomingHttpHeaders } from 'node:http2';
import { REPLY_TIMEOUT_MS, keyNameOf, type ConnectionOpener, valueForKey } from './load-connection.ts';

const COUNT_IS_ONE = Buffer.of(4 << 3, 1);
const KEYS_ONLY = Buffer.of(8 << 3, 1);
const HEADERS = { ':method': 'POST', 'content-type': 'application/grpc', te: 'trailers' };
/** Size of a message's prefix: a compression flag and the length. */
const PREFIX_BYTES = 5;

export const openEtcdConnection: ConnectionOpener = async (port, valueBytes) => {
  const session = connect(`http://127.0.0.1:${port}`);
  await once(session, 'connect');
  // Pending calls fail with the same error, so it can be ignored here.
  session.on('error', () => {});
  session.setTimeout(REPLY_TIMEOUT_MS, () =>
    session.destroy(new Error(`etcd did not answer within ${REPLY_TIMEOUT_MS} ms`)),
  );
  const put = async (key: number): Promise<boolean> =>
    (await call(session, 'Put', [field(1, keyNameOf(key)), field(2, valueForKey(key, valueBytes))])) !== undefined;
  const get = async (key: number): Promise<boolean> => {
    // Check only the end of the reply. Protobuf fields arrive in field-number order, so a correct reply ends with the
    // key's value, followed by a result count of 1.
    const end = Buffer.concat([field(5, valueForKey(key, valueBytes)), COUNT_IS_ONE]);
    const reply = await call(session, 'Range', [field(1, keyNameOf(key))]);
    return reply?.subarray(-end.length).equals(end) === true;
  };
  return {
    exchange: async (command, keys) =>
      (await Promise.all(keys.map(command === 'SET' ? put : get))).filter((isRight) => !isRight).length,
    close: () => session.close(),
  };
};

/** Opens a connection whose `list` reads the keys with a prefix, without their values, and resolves to their number. */
export async function openEtcdLister(
  port: number,
): Promise<{ list: (prefix: string) => Promise<number>; close(): void }> {
  const session = connect(`http://127.0.0.1:${port}`);
  await once(session, 'connect');
  const list = async (prefix: string): Promise<number> => {
    const reply = await call(session, 'Range', [field(1, prefix), field(2, `${prefix}~`), KEYS_ONLY]);
    return (reply?.toString('latin1').split(prefix).length ?? 1) - 1;
  };
  return { list, close: () => session.close() };
}

/**
 * Calls `onKey` for each key with the prefix that changes. Resolves when the watch runs, to a function that ends it.
 */
export async function watchEtcd(port: number, prefix: string, onKey: (key: string) => void): Promise<() => void> {
  const session = connect(`http://127.0.0.1:${port}`).on('error', () => {});
  const stream = session.request({ ':path': '/etcdserverpb.Watch/Watch', ...HEADERS }).on('error', () => {});
  const range = Buffer.concat([field(1, prefix), field(2, `${prefix}~`)]);
  stream.write(messageOf([field(1, range.toString('latin1'))]));
  await once(stream, 'data');
  const names = new RegExp(`${prefix}\\d{${keyNameOf(0).length - prefix.length}}`, 'g');
  stream.on('data', (chunk: Buffer) => {
    for (const [key] of chunk.toString('latin1').matchAll(names)) onKey(key);
  });
  return () => session.destroy();
}

function messageOf(fields: readonly Buffer[]): Buffer {
  const message = Buffer.concat([Buffer.alloc(PREFIX_BYTES), ...fields]);
  message.writeUInt32BE(message.length - PREFIX_BYTES, 1);
  return message;
}

/** Makes one gRPC call. Resolves to the reply, or to `undefined` if its status is not OK. */
function call(session: ClientHttp2Session, method: string, fields: readonly Buffer[]): Promise<Buffer | undefined> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    let isOk = false;
    session
      .request({ ':path': `/etcdserverpb.KV/${method}`, ...HEADERS })
      .on('data', (chunk: Buffer) => chunks.push(chunk))
      .on('trailers', (trailers: IncomingHttpHeaders) => {
        isOk = trailers['grpc-status'] === '0';
      })
      .on('error', reject)
      .on('close', () => resolve(isOk ? Buffer.concat(chunks) : undefined))
      .end(messageOf(fields));
  });
}

function field(number: number, text: string): Buffer {
  return Buffer.concat([Buffer.from([(number << 3) | 2, ...varint(text.length)]), Buffer.from(text, 'latin1')]);
}

function varint(value: number): readonly number[] {
  return value < 0x80 ? [value] : [(value & 0x7f) | 0x80, ...varint(value >>> 7)];
}
