/**
 * Many clients that send the same large read at once. Replies are compared as bytes, because decoding them would block
 * this process, which also runs the proxies between the nodes.
 */
import { encodeCommandAsResp, RawRespClient } from '../clients/raw-client.ts';
import { type CommandCallOutcome, classifyErrorReply, LONG_REPLY_TIMEOUT_MS } from './client.ts';

const MINUS = 0x2d;
const LINE_FEED = 0x0a;

/**
 * Sends `command` from `count` clients, which are spread over `ports`, and returns each client's outcome. `elements` is
 * the expected array reply. A reply that matches it is not kept: its outcome is `answered`, with `reply: null`.
 */
export async function sendConcurrentReads(
  ports: readonly number[],
  count: number,
  command: readonly string[],
  elements: readonly string[],
): Promise<CommandCallOutcome[]> {
  const clients = await Promise.all(
    Array.from({ length: count }, (_, n) => connect(ports[n % ports.length] as number)),
  );
  // RESP encodes a command as an array of bulk strings, so `encodeCommandAsResp` also produces the expected reply.
  const [request, expected] = [encodeCommandAsResp(command), encodeCommandAsResp(elements)];
  const unreachable = Promise.resolve<CommandCallOutcome>({ kind: 'unreachable' });
  return Promise.all(clients.map((client) => (client === undefined ? unreachable : read(client, request, expected))));
}

/** Gives up on a node that does not answer soon, so that a stalled node does not delay the burst. */
async function connect(port: number): Promise<RawRespClient | undefined> {
  const client = await RawRespClient.connect(port).catch(() => undefined);
  client?.socket.setTimeout(2000, () => client.socket.destroy());
  const reply = await client?.command('TORC.LEVEL', 'READ', 'strict').catch(() => undefined);
  client?.socket.setTimeout(0);
  if (Array.isArray(reply)) return client;
  client?.socket.destroy();
  return undefined;
}

/** Compares the reply with `expected` as it arrives, and closes the connection once the outcome is known. */
function read({ closed, socket }: RawRespClient, request: Buffer, expected: Buffer): Promise<CommandCallOutcome> {
  let answer: CommandCallOutcome = { kind: 'unknown', code: 'no answer' };
  let received = 0;
  let error = '';
  const end = (last: CommandCallOutcome): void => {
    answer = last;
    socket.destroy();
  };
  socket.removeAllListeners('data').on('data', (chunk: Buffer) => {
    if (received === 0 && (error !== '' || chunk[0] === MINUS)) {
      error += chunk.toString();
      if (chunk.at(-1) === LINE_FEED) end(classifyErrorReply('LRANGE', error.slice(1, -2), true));
    } else if (!chunk.equals(expected.subarray(received, received + chunk.length))) {
      end({ kind: 'wrong', text: `the reply differs within ${chunk.length} bytes from byte ${received}` });
    } else if ((received += chunk.length) === expected.length) end({ kind: 'answered', reply: null });
  });
  socket.setTimeout(LONG_REPLY_TIMEOUT_MS, () => socket.destroy());
  socket.write(request);
  return closed.then(() => answer);
}
