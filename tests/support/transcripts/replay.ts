/** Sends the requests of a transcript's case to a server, simulated or real, and compares the replies. */
import assert from 'node:assert/strict';
import { encodeCommandAsResp } from '@torc/testkit/clients/raw-client';
import type { ReplyTree } from '@torc/testkit/clients/reply-tree';
import type { RequestReplyExchange, TranscriptCase } from '@torc/testkit/clients/transcript';
import { applyFilter, argumentsOf, formatReply, matchesReply } from './cli-text.ts';

export interface TestServer {
  connect(): TestConnection;
}

export interface TestConnection {
  send(bytes: Uint8Array): void;
  /** Waits for the next reply or push. */
  receive(): Promise<ReplyTree>;
  /** Waits until the last request has either blocked or been answered. Returns `undefined` if it has blocked. */
  receiveUnlessBlocked(): Promise<ReplyTree | undefined>;
  /** Resolves when the server has released the connection, with its subscriptions. */
  close(): Promise<void>;
}

export interface ReplayedExchange extends RequestReplyExchange {
  readonly actual: string;
}

const BLOCKED = '(blocked)';

/** Empties the server, and runs a case on new connections. */
export async function replay(server: TestServer, { tags, exchanges }: TranscriptCase): Promise<ReplayedExchange[]> {
  const connections = new Map<number, TestConnection>();
  const connectionFor = async (number: number): Promise<TestConnection> => {
    const existing = connections.get(number);
    if (existing !== undefined) return existing;
    const connection = server.connect();
    connections.set(number, connection);
    if (tags.includes('RESP3')) await prepare(connection, 'HELLO 3');
    return connection;
  };
  try {
    for (const request of resetRequestsFor(exchanges)) await prepare(await connectionFor(1), request);
    const replayed: ReplayedExchange[] = [];
    for (const exchange of exchanges) {
      replayed.push({ ...exchange, actual: await replyTo(await connectionFor(exchange.connection), exchange) });
    }
    return replayed;
  } finally {
    for (const connection of connections.values()) await connection.close();
  }
}

/** Fails with the file and line of every reply that differs from the transcript. */
export function assertReplies(path: string, replayed: readonly ReplayedExchange[]): void {
  const differences = replayed
    .filter(({ reply, actual }) => !matchesReply(reply, actual))
    .map(({ lineNumber, request, reply, actual }) =>
      [`${path}:${lineNumber}`, `> ${request}`, 'expected:', reply, 'received:', actual].join('\n'),
    );
  if (differences.length > 0) assert.fail(differences.join('\n\n'));
}

/** Resets only the state that a case can see: on a ring, FLUSHALL costs more than most cases. */
function resetRequestsFor(exchanges: readonly RequestReplyExchange[]): string[] {
  const uses = (commands: RegExp): boolean => exchanges.some(({ request }) => commands.test(request));
  return [
    uses(/^(SELECT|SWAPDB|MOVE|COPY) /i) ? 'FLUSHALL' : 'FLUSHDB',
    ...(uses(/^(EVALSHA|SCRIPT|FCALL|FUNCTION)/i) ? ['SCRIPT FLUSH', 'FUNCTION FLUSH'] : []),
  ];
}

async function prepare(connection: TestConnection, request: string): Promise<void> {
  connection.send(encodeCommandAsResp(argumentsOf(request)));
  const { kind, text } = await connection.receive();
  assert.notEqual(kind, '-', `${request} failed: ${text}`);
}

async function replyTo(connection: TestConnection, { request, reply, filter }: RequestReplyExchange): Promise<string> {
  if (request !== '') connection.send(encodeCommandAsResp(argumentsOf(request)));
  const received = await (reply === BLOCKED ? connection.receiveUnlessBlocked() : connection.receive());
  return received === undefined ? BLOCKED : formatReply(applyFilter(filter, received));
}
