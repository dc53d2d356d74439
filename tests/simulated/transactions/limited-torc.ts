/** Simulated servers whose limits are tiny, and a client that sends them transactions and scripts. */
import type { NodeLimits } from '@torc/node/limits';
import { encodeCommandAsResp } from '@torc/testkit/clients/raw-client';
import { formatReplyAsOneLine, type ReplyTree } from '@torc/testkit/clients/reply-tree';
import type { TestConnection, TestServer } from '../../support/transcripts/replay.ts';
import { type Layout, SimulatedTorc } from '../../support/transcripts/simulated-torc.ts';

export type Words = readonly string[];

export const TINY_LIMITS: NodeLimits = {
  keyBytes: 40,
  valueBytes: 2000,
  siblings: 2,
  flushKeys: 1024,
  changeBytes: 12_000,
  pageDraftBytes: 16_000,
  writeSetBytes: 14_000,
  replyBytes: 6000,
  forwardedReplyBytes: 5000,
  publishedBytes: 3000,
  listedKeys: 4,
  listedKeyBytes: 100,
  combinedKeys: 3,
  heldMembers: 3,
  sortBytes: 3000,
  lcsCells: 10_000,
  dumpBytes: 1500,
};

/** Starts a server, and returns a client of each node. With `runsLong`, scripts and sliced commands always run long. */
export async function startClients(layout: Layout, { runsLong = false, limits = TINY_LIMITS } = {}): Promise<Client[]> {
  const torc = await SimulatedTorc.start({
    layout,
    limits,
    always: runsLong ? ['script-runs-long', 'command-runs-long'] : [],
  });
  return (layout === 'standalone' ? [0] : [0, 1, 2]).map((node) => new Client({ connect: () => torc.connect(node) }));
}

export class Client {
  readonly connection: TestConnection;
  readonly #server: TestServer;

  constructor(server: TestServer) {
    this.#server = server;
    this.connection = server.connect();
  }

  /** Returns a new client of the same node. */
  another(): Client {
    return new Client(this.#server);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.connection.close();
  }

  /** Sends the commands one by one, and returns the last reply. */
  async reply(...commands: readonly Words[]): Promise<ReplyTree> {
    let reply: ReplyTree | undefined;
    for (const command of commands) {
      this.connection.send(encodeCommandAsResp(command));
      reply = await this.connection.receive();
    }
    return reply as ReplyTree;
  }

  async ask(...commands: readonly Words[]): Promise<string> {
    return formatReplyAsOneLine(await this.reply(...commands));
  }
}

export function multi(...commands: readonly Words[]): Words[] {
  return [['MULTI'], ...commands, ['EXEC']];
}

/** A script that runs in the slot of the hash tag `{t}`. */
export function script(source: string, ...args: Words): Words {
  return ['EVAL', source, '1', '{t}', ...args];
}

/** A script that runs the commands, and returns their replies. */
export function scriptOf(commands: readonly Words[], how: 'call' | 'pcall' = 'pcall'): Words {
  const source = `local replies = {}
    for at, words in ipairs(cjson.decode(ARGV[1])) do replies[at] = redis.${how}(unpack(words)) end
    return replies`;
  return script(source, JSON.stringify(commands));
}

export function times<T>(count: number, make: (index: number) => T): T[] {
  return Array.from({ length: count }, (_, index) => make(index));
}
