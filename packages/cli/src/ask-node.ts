/** Asks a running node one thing over RESP, and says for people why it was not answered. */
import { readClock, type ClockReading } from '@torc/base/clock-reading';
import { ConnectionLost, DEFAULT_PIPELINE_LIMITS, Pipeline } from '@torc/client/connection/pipeline';
import { MACHINE } from '@torc/client/socket';
import { AskError } from '@torc/server/net/ask-server';
import { isLoopback } from '@torc/server/net/loopback';
import type { Status } from '@torc/server/status';
import { commandBytes } from '@torc/wire/resp/command-bytes';
import { ErrorReply, type Reply } from '@torc/wire/resp/reply';

const WAIT_MS = 3000;
const NEXT = 'start a node (npm start, torc dev, torc start), or name the port of one with --port';

export interface Asked {
  readonly host: string;
  readonly port: number;
  readonly db?: number;
}

export interface AskedStatus extends Status {
  /** The node's clock, compared with the caller's. Not there from an older node. */
  readonly clock?: ClockReading;
}

export async function askStatus(host: string, port: number): Promise<AskedStatus> {
  const askedMs = Date.now();
  const reply = await ask({ host, port }, ['TORC.STATUS']);
  if (reply instanceof Uint8Array) {
    const answeredMs = Date.now();
    const status = JSON.parse(Buffer.from(reply).toString('utf8')) as Status;
    const { timeMs: theirsMs } = status;
    return theirsMs === undefined ? status : { ...status, clock: readClock({ askedMs, answeredMs, theirsMs }) };
  }
  if (reply instanceof ErrorReply && reply.text.startsWith('ERR unknown command')) {
    throw new AskError(`${host}:${port} does not know TORC.STATUS: it is not a Torc node, or an older one`);
  }
  if (reply instanceof ErrorReply && reply.text.startsWith('LOADING')) {
    throw new AskError(`${host}:${port} serves nobody yet: ${reply.text.slice('LOADING '.length)}`);
  }
  throw new AskError(`${host}:${port} answered ${JSON.stringify(reply).slice(0, 80)}`);
}

/** An error reply is an answer. Everything else that goes wrong is an `AskError`. */
export async function ask({ host, port, db = 0 }: Asked, args: readonly (string | Uint8Array)[]): Promise<Reply> {
  const address = addressOf(host, port);
  const select = db === 0 ? undefined : commandBytes(['SELECT', String(db)]);
  const pipeline = new Pipeline(MACHINE, address, DEFAULT_PIPELINE_LIMITS, () => {}, select);
  let isLate = false;
  const timer = setTimeout(() => {
    isLate = true;
    pipeline.close();
  }, WAIT_MS);
  try {
    return await pipeline.ask(commandBytes(args), { isOver: false, leaves: () => {} });
  } catch (error) {
    if (!(error instanceof ConnectionLost)) throw error;
    if (isLate)
      throw new AskError(`${address} did not answer within ${WAIT_MS / 1000} s: is it stopped, or overloaded?`);
    throw lostError(address, error);
  } finally {
    clearTimeout(timer);
    pipeline.close();
  }
}

/** Nodes have no users yet, so all are on this machine. */
export function addressOf(host: string, port: number): string {
  if (!isLoopback(host)) throw new AskError(`${host}:${port} is not on this machine, where all nodes are`);
  return `${host}:${port}`;
}

export function nobodyAt(address: string): AskError {
  return new AskError(`nobody listens on ${address}`, NEXT);
}

function lostError(address: string, { message, isRefusal }: ConnectionLost): AskError {
  if (isRefusal) return new AskError(`${address} refused: ${message}`);
  if (message.includes('ECONNREFUSED')) return nobodyAt(address);
  return new AskError(`${address} cannot be asked: ${message}`);
}
