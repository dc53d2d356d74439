/**
 * Types and helpers for comparison scenarios. They cover what random commands cannot: commands that change the
 * connection or the server, and iterations that take several calls.
 */
import assert from 'node:assert/strict';
import { COMMANDS } from '@torc/server/admin/server-commands';
import type { Coverage } from './coverage.ts';
import { ConnectionPair, type PairOfReplies, type CommandToSend } from '../../support/differential/pair.ts';
import { formatReplyAsOneLine, type ReplyTree } from '@torc/testkit/clients/reply-tree';
import type { RingLayout } from '@torc/testkit/processes/torc-ring';
import { RULES } from './rules.ts';

export interface ScenarioContext {
  readonly torcPort: number;
  readonly redisPort: number;
  readonly protocol: 2 | 3;
  readonly coverage: Coverage;
  /** Set if Torc runs as a ring. Scenarios then skip the checks that do not apply to it. */
  readonly layout?: RingLayout;
}

export interface Scenario {
  readonly name: string;
  run(context: ScenarioContext): Promise<void>;
}

/**
 * A pair of connections with assertions. `same` requires identical replies unless one of `RULES` allows the difference.
 * `both` returns the replies without comparing them.
 */
export class ReplyComparer implements Disposable {
  readonly pair: ConnectionPair;
  readonly #coverage: Coverage;

  constructor(pair: ConnectionPair, coverage: Coverage) {
    this.pair = pair;
    this.#coverage = coverage;
  }

  static async open({ torcPort, redisPort, protocol, coverage }: ScenarioContext): Promise<ReplyComparer> {
    return new ReplyComparer(await ConnectionPair.open(torcPort, redisPort, protocol), coverage);
  }

  async same(...command: CommandToSend): Promise<PairOfReplies> {
    const replies = await this.both(...command);
    const { torc, redis } = replies;
    if (formatReplyAsOneLine(torc) === formatReplyAsOneLine(redis)) return replies;
    const sent = command.map(String);
    const allowed = RULES.get(rowOf(sent))?.allows(torc, redis, sent) === true;
    assert.ok(
      allowed,
      `${JSON.stringify(sent)}\n  torc  ${formatReplyAsOneLine(torc)}\n  redis ${formatReplyAsOneLine(redis)}`,
    );
    return replies;
  }

  async both(...command: CommandToSend): Promise<PairOfReplies> {
    const replies = await this.pair.one(...command);
    this.#coverage.compared(rowOf(command.map(String)), replies.redis.kind === '-');
    return replies;
  }

  /** Asserts an intended difference, by checking each server's reply against its own expected value. */
  async differs(command: CommandToSend, torc: string | RegExp, redis: string | RegExp): Promise<void> {
    const replies = await this.both(...command);
    matches(formatReplyAsOneLine(replies.torc), torc);
    matches(formatReplyAsOneLine(replies.redis), redis);
  }

  /** Asserts that a single reply, from either server, matches a pattern. */
  is(reply: ReplyTree | undefined, wanted: RegExp, why: string): void {
    assert.match(reply === undefined ? '' : formatReplyAsOneLine(reply), wanted, why);
  }

  noted(name: string): void {
    this.#coverage.compared(name, false);
  }

  [Symbol.dispose](): void {
    this.pair[Symbol.dispose]();
  }
}

function matches(found: string, wanted: string | RegExp): void {
  if (typeof wanted === 'string') assert.equal(found, wanted);
  else assert.match(found, wanted);
}

function rowOf(sent: readonly string[]): string {
  const name = (sent[0] ?? '').toLowerCase();
  const row = COMMANDS.findByName(name);
  const full = `${name}|${(sent[1] ?? '').toLowerCase()}`;
  return row?.subcommands?.some((one) => one.name === full) === true ? full : name;
}

/** Runs a complete SCAN, and returns the keys in byte order. */
export async function scanAll(
  judge: ReplyComparer,
  which: 'torc' | 'redis',
  ...options: CommandToSend
): Promise<string[]> {
  const found: string[] = [];
  let cursor = '0';
  do {
    const [reply] = (await judge.pair[which].send([['SCAN', cursor, ...options]])) as [ReplyTree];
    const [next, keys] = reply.parts as [ReplyTree, ReplyTree];
    cursor = next.text ?? '0';
    assert.ok(Number(cursor) < 2 ** 53);
    for (const { text } of keys.parts) found.push(text ?? '');
  } while (cursor !== '0');
  return found.sort();
}
