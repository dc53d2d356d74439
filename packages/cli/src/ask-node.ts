/** Sends one command to a running node over RESP, and turns connection failures into messages for the user. */
import { estimateClockOffset } from '@torc/base/clock-offset';
import { ConnectionLost, DEFAULT_PIPELINE_LIMITS, Pipeline } from '@torc/client/connection/pipeline';
import { formatHostPort } from '@torc/client/connection/redis-url';
import { isAuthError, connectionSetupOf, type Credentials } from '@torc/client/connection/setup';
import type { NodeStatusWithClockOffset } from '@torc/server/health/cluster-view';
import { AskError, replyText } from '@torc/server/net/ask-server';
import type { NodeStatus } from '@torc/server/status';
import { encodeRespCommand } from '@torc/wire/resp/encode-command';
import { ErrorReply, type Reply } from '@torc/wire/resp/reply';
import { NODEJS_CLIENT_PLATFORM } from './client-platform.ts';

const WAIT_MS = 3000;
const NO_NODE_ADVICE = 'start a node (npm start, torc dev, torc start), or choose another with --host and --port';

export interface NodeEndpoint {
  readonly host: string;
  readonly port: number;
  readonly db?: number;
  readonly credentials: Credentials;
}

export async function fetchNodeStatus({ host, port, credentials }: NodeEndpoint): Promise<NodeStatusWithClockOffset> {
  const address = formatHostPort(host, port);
  const askedMs = Date.now();
  const reply = await sendCommandToNode({ host, port, credentials }, ['TORC.STATUS']);
  if (reply instanceof Uint8Array) {
    const answeredMs = Date.now();
    const status = JSON.parse(Buffer.from(reply).toString('utf8')) as NodeStatus;
    if (/^0\.[0-5]\./.test(status.version))
      throw new AskError(`${address} runs Torc ${status.version}, which is too old`, 'use the torc of that release');
    return { ...status, clock: estimateClockOffset({ askedMs, answeredMs, remoteMs: status.timeMs }) };
  }
  if (reply instanceof ErrorReply && reply.text.startsWith('ERR unknown command')) {
    throw new AskError(`${address} is not a Torc node: it does not support TORC.STATUS`);
  }
  if (reply instanceof ErrorReply && reply.text.startsWith('LOADING')) {
    throw new AskError(`${address} is not ready yet: ${reply.text.slice('LOADING '.length)}`);
  }
  throw new AskError(`${address} sent an unexpected reply: ${JSON.stringify(reply).slice(0, 80)}`);
}

/**
 * Returns error replies as values, except authentication and permission errors. Those, and all connection failures,
 * reject with an `AskError`.
 */
export async function sendCommandToNode(
  { host, port, db = 0, credentials }: NodeEndpoint,
  args: readonly (string | Uint8Array)[],
  waitMs: number = WAIT_MS,
): Promise<Reply> {
  const address = formatHostPort(host, port);
  const pipeline = new Pipeline(
    NODEJS_CLIENT_PLATFORM,
    address,
    DEFAULT_PIPELINE_LIMITS,
    () => {},
    connectionSetupOf(credentials, db),
  );
  let isLate = false;
  const timer = setTimeout(() => {
    isLate = true;
    pipeline.close();
  }, waitMs);
  try {
    const reply = await pipeline.ask(encodeRespCommand(args), { isOver: false, onSend: () => {} });
    if (reply instanceof ErrorReply && isAuthError(reply.text)) throw commandRefusedError(address, reply.text);
    return reply;
  } catch (error) {
    if (!(error instanceof ConnectionLost)) throw error;
    if (isLate) throw noResponseError(address, `within ${waitMs / 1000} s`);
    throw connectionLostError(address, error, credentials);
  } finally {
    clearTimeout(timer);
    pipeline.close();
  }
}

/** Like `sendCommandToNode`, for a command that replies with JSON. An error reply rejects with an `AskError` too. */
export async function askForJson<Answer>(
  endpoint: NodeEndpoint,
  words: readonly string[],
  waitMs?: number,
): Promise<Answer> {
  return parseJsonReply(endpoint, replyText(await sendCommandToNode(endpoint, words, waitMs)));
}

export function parseJsonReply<Answer>({ host, port }: NodeEndpoint, reply: string): Answer {
  if (!reply.startsWith('-')) return JSON.parse(reply) as Answer;
  throw new AskError(`${formatHostPort(host, port)} refused: ${reply.slice(1)}`);
}

export function noResponseError(address: string, when: string): AskError {
  return new AskError(`${address} did not respond ${when}: the node may be suspended or overloaded`);
}

export function commandRefusedError(address: string, reply: string): AskError {
  const next = /^(NOAUTH|WRONGPASS) /.test(reply) ? 'log in with --user and --password-file, or with TORC_URL' : '';
  return new AskError(`${address} refused: ${reply.replace(/\.$/, '')}`, next);
}

export function connectionLostError(
  address: string,
  { message, isRefusal }: ConnectionLost,
  { tls }: Credentials,
): AskError {
  if (isRefusal) return commandRefusedError(address, message);
  if (message.includes('ECONNREFUSED')) return new AskError(`nothing is listening on ${address}`, NO_NODE_ADVICE);
  return new AskError(`request to ${address} failed: ${message}`, tlsAdvice(message, tls));
}

function tlsAdvice(why: string, tls: Credentials['tls']): string {
  const isClosed = /closed the connection|ECONNRESET|EPIPE|not valid RESP/.test(why);
  if (tls === undefined) return isClosed ? 'if that port uses TLS, add --tls' : '';
  if (/self.signed|unable to (verify|get)/.test(why)) return "pass the nodes' CA certificate with --tls-ca";
  if (why.includes('does not match'))
    return 'connect to a host name that is in the certificate, or set --tls-server-name';
  if (/wrong version|packet length|not answered/.test(why))
    return 'that port may not use TLS; if it is a plain-text port, connect without the TLS options';
  return isClosed || why.includes('alert')
    ? 'the node may require a client certificate signed by its CA: pass --tls-cert and --tls-key'
    : '';
}
