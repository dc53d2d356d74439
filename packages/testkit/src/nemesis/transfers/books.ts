/**
 * The keys of the transfer workload, and the checks of their contents. No key has a hash tag.
 *
 * 1. A transfer changes two accounts, and appends its id to its client's ledger, in one command.
 * 2. In any consistent state, each balance thus follows from the ledgers, and the total never changes.
 * 3. Each client has exactly one session key, which it renames from one number to the next.
 */
import assert from 'node:assert/strict';
import { RawRespClient } from '../../clients/raw-client.ts';
import { ErrorReply, type Reply, replyToText } from '../../clients/reply-reader.ts';

export interface Account {
  readonly db: number;
  readonly key: string;
  /** A hash keeps the balance in the field `BALANCE_FIELD`. */
  readonly isHash: boolean;
}

export const BALANCE_FIELD = 'balance';
export const OPENING_BALANCE = 1000;
export const SECOND_DB = 1;

function accounts(count: number, prefix: string, db: number, isHash: boolean): Account[] {
  return Array.from({ length: count }, (_, n) => ({ db, key: `${prefix}:${n}`, isHash }));
}

export const HOT_ACCOUNTS: readonly Account[] = accounts(3, 'hot', 0, false);
export const ACCOUNTS: readonly Account[] = [
  ...HOT_ACCOUNTS,
  ...accounts(37, 'cold', 0, false),
  ...accounts(12, 'hash', 0, true),
  ...accounts(8, 'second', SECOND_DB, false),
];
export const TOTAL: number = ACCOUNTS.length * OPENING_BALANCE;

export interface Transfer {
  readonly from: Account;
  readonly to: Account;
  readonly amount: number;
  /** `unknown` from before it is sent until a reply says otherwise. */
  outcome: 'acknowledged' | 'rejected' | 'unknown';
}

export interface Books {
  /** By key. */
  readonly balances: ReadonlyMap<string, number>;
  /** The ids in all ledgers. */
  readonly entries: readonly string[];
  readonly sessions: readonly string[];
}

export interface Expectation {
  readonly transfers: ReadonlyMap<string, Transfer>;
  /** The transfers that were acknowledged before the books were read or copied. */
  readonly required: readonly string[];
  /** For each client, the valid range of the number in its session key, which each rename increments. */
  readonly sessions: readonly (readonly [min: number, max: number])[];
}

export function sessionKey(client: number, number: number): string {
  return `session:${client}:${number}`;
}

export function readCommand({ key, isHash }: Account): string[] {
  return isHash ? ['HGET', key, BALANCE_FIELD] : ['GET', key];
}

export function writeCommand({ key, isHash }: Account, balance: number): string[] {
  return [...(isHash ? ['HSET', key, BALANCE_FIELD] : ['SET', key]), String(balance)];
}

/** Reads the keys one by one, so nothing may write meanwhile. Throws if a command fails. */
export async function readBooks(port: number): Promise<Books> {
  using client = await RawRespClient.connect(port);
  const ask = async (...args: string[]): Promise<Reply> => {
    const reply = await client.command(...args);
    assert.ok(!(reply instanceof ErrorReply), `${args.join(' ')}: ${reply instanceof ErrorReply && reply.message}`);
    return reply;
  };
  const list = async (...args: string[]): Promise<string[]> => ((await ask(...args)) as Reply[]).map(replyToText);
  await ask('TORC.LEVEL', 'READ', 'strict');
  const sessions = await list('KEYS', 'session:*');
  const entries: string[] = [];
  for (const ledger of await list('KEYS', 'ledger:*')) entries.push(...(await list('LRANGE', ledger, '0', '-1')));
  const balances = new Map<string, number>();
  for (const account of ACCOUNTS) {
    await ask('SELECT', String(account.db));
    const balance = await ask(...readCommand(account));
    if (balance !== null) balances.set(account.key, Number(replyToText(balance)));
  }
  return { balances, entries, sessions };
}

/** Returns the violations. */
export function checkBooks({ balances, entries, sessions }: Books, expected: Expectation): string[] {
  const total = [...balances.values()].reduce((sum, balance) => sum + balance, 0);
  const violations = total === TOTAL ? [] : [`the total is ${total}, and not ${TOTAL}`];
  const replayed = new Map(ACCOUNTS.map(({ key }) => [key, OPENING_BALANCE]));
  const add = ({ key }: Account, amount: number): unknown => replayed.set(key, (replayed.get(key) ?? 0) + amount);
  const applied = new Set<string>();
  for (const id of entries) {
    const transfer = expected.transfers.get(id);
    if (applied.has(id)) violations.push(`transfer ${id} was applied twice`);
    applied.add(id);
    if (transfer === undefined) {
      violations.push(`transfer ${id} was never sent`);
      continue;
    }
    if (transfer.outcome === 'rejected') violations.push(`transfer ${id} was rejected, but applied`);
    add(transfer.from, -transfer.amount);
    add(transfer.to, transfer.amount);
  }
  for (const id of expected.required) if (!applied.has(id)) violations.push(`acknowledged transfer ${id} is missing`);
  for (const [key, balance] of replayed) {
    if (balances.get(key) !== balance)
      violations.push(`${key} has ${balances.get(key)}, but its ledgers say ${balance}`);
  }
  for (const [client, [min, max]] of expected.sessions.entries()) {
    const own = sessions.filter((key) => key.startsWith(`session:${client}:`));
    const number = Number(own[0]?.split(':')[2]);
    if (own.length === 1 && number >= min && number <= max) continue;
    violations.push(`client ${client} has the sessions [${own.join(', ')}], and not one from ${min} to ${max}`);
  }
  return violations;
}
