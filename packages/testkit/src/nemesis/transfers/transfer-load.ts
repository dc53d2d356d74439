/** Clients that move amounts between accounts and rename sessions, and an auditor that reads the total atomically. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Random } from '@torc/base/ports/random';
import { ErrorReply, type Reply, replyToText } from '../../clients/reply-reader.ts';
import { until } from '../../until.ts';
import { type CommandCallOutcome, NemesisClient } from '../client.ts';
import type { Transaction } from '../string-model.ts';
import {
  type Account,
  ACCOUNTS,
  BALANCE_FIELD,
  type Expectation,
  HOT_ACCOUNTS,
  OPENING_BALANCE,
  readCommand,
  SECOND_DB,
  sessionKey,
  TOTAL,
  type Transfer,
  writeCommand,
} from './books.ts';

const AUDIT_INTERVAL_MS = 2000;
const REST_MS = 100;
const SETUP_MS = 60_000;
const HOT_SHARE = 0.4;
/** A client then continues in another key, so that the cost of a transfer does not grow during a run. */
const LEDGER_ENTRIES = 200;

/** The keys are two accounts and a ledger. The arguments are the amount and the transfer's id. */
const TRANSFER_SCRIPT = `
for i, amount in ipairs({-ARGV[1], ARGV[1]}) do
  if redis.call('TYPE', KEYS[i]).ok == 'hash' then redis.call('HINCRBY', KEYS[i], '${BALANCE_FIELD}', amount)
  else redis.call('SET', KEYS[i], redis.call('GET', KEYS[i]) + amount) end
end
return redis.call('RPUSH', KEYS[3], ARGV[2])`;

const SUM_SCRIPT = `
local sum = 0
for _, key in ipairs(KEYS) do
  if redis.call('TYPE', key).ok == 'hash' then sum = sum + redis.call('HGET', key, '${BALANCE_FIELD}')
  else sum = sum + redis.call('GET', key) end
end
return sum`;

const AUDIT: Transaction = [sumCommand(0), ['SELECT', String(SECOND_DB)], sumCommand(SECOND_DB)];

export type CallKind = 'watch' | 'script' | 'multi' | 'two databases' | 'rename' | 'audit';

/** `aborted` is an EXEC that returned nil. `rejected` includes the calls that could not be sent. */
export type CallCounts = Record<'acknowledged' | 'aborted' | 'rejected' | 'unknown', number>;

export interface TransferLoadOptions {
  readonly ports: readonly number[];
  readonly random: Random;
  /** Half of them use the level `strict`, and half `sloppy`. */
  readonly clients: number;
  /** The mean pause between a client's calls. */
  readonly thinkMs: number;
}

interface Teller {
  readonly index: number;
  readonly client: NemesisClient;
  readonly random: Random;
  sentTransfers: number;
  /** The session has this number, or the next if `isRenaming`. */
  session: number;
  isRenaming: boolean;
}

export class TransferLoad {
  readonly counts: Map<CallKind, CallCounts> = new Map();
  /** The rejected calls and those of unknown outcome, by error code. */
  readonly errors: Map<string, number> = new Map();
  readonly violations: string[] = [];
  readonly #options: TransferLoadOptions;
  readonly #transfers = new Map<string, Transfer>();
  readonly #acknowledged: string[] = [];
  readonly #tellers: readonly Teller[];
  readonly #auditor: NemesisClient;
  #loops: Promise<void>[] = [];
  #isRunning = true;

  constructor(options: TransferLoadOptions) {
    const { ports, random, clients } = options;
    this.#options = options;
    this.#auditor = new NemesisClient(ports, random.fork('auditor'), true);
    this.#tellers = Array.from({ length: clients }, (_, index) => ({
      index,
      client: new NemesisClient(ports, random.fork(`ports ${index}`), index % 2 === 0),
      random: random.fork(`calls ${index}`),
      sentTransfers: 0,
      session: 0,
      isRenaming: false,
    }));
    // The audit script locks all accounts. On an overloaded node that has just started, the script can run for longer
    // than `busy-reply-threshold`, and commands that wait for those locks then get BUSY.
    this.#auditor.allowsBusy = true;
    for (const { client } of this.#tellers) client.allowsBusy = true;
  }

  get acknowledgedTransfers(): number {
    return this.#acknowledged.length;
  }

  /** Writes the accounts and sessions. That takes commands across slots, so all members must have started. */
  async create(): Promise<void> {
    const writes = [
      ...this.#tellers.map(({ index }) => ({ db: 0, command: ['SET', sessionKey(index, 0), 'data'] })),
      ...ACCOUNTS.map((account) => ({ db: account.db, command: writeCommand(account, OPENING_BALANCE) })),
    ];
    for (const { db, command } of writes) {
      this.#auditor.db = db;
      await until(command.join(' '), SETUP_MS, async () => (await this.#auditor.ask(command)).kind === 'answered');
    }
    this.#auditor.db = 0;
    await this.requireAudit();
  }

  /** Retries the atomic read of all accounts until EXEC succeeds, or throws on a timeout. Ignores the total. */
  async requireAudit(): Promise<void> {
    using auditor = this.#auditor;
    await until('an audit succeeds', SETUP_MS, async () => (await auditor.askAll(AUDIT)).kind === 'answered');
  }

  begin(): void {
    this.#loops = [this.#auditLoop(), ...this.#tellers.map((teller) => this.#loop(teller))];
  }

  async finish(): Promise<void> {
    this.#isRunning = false;
    await Promise.all(this.#loops);
  }

  /** Call it before the books are read or copied, and call its result afterwards. */
  expectFromNow(): () => Expectation {
    const [required, lowest] = [[...this.#acknowledged], this.#tellers.map(({ session }) => session)];
    return () => ({
      transfers: this.#transfers,
      required,
      sessions: this.#tellers.map(({ index, session, isRenaming }) => [
        lowest[index] as number,
        session + Number(isRenaming),
      ]),
    });
  }

  async #loop(teller: Teller): Promise<void> {
    const { client, random } = teller;
    while (this.#isRunning) {
      const outcome = await (random.below(6) === 0 ? this.#rename(teller) : this.#transfer(teller));
      // Reconnect after a failure, to clear WATCH, and at random, to spread the clients over the nodes again.
      if (outcome.kind !== 'answered' || random.below(100) === 0) client.close();
      await sleep(random.fraction() * 2 * this.#options.thinkMs + (outcome.kind === 'answered' ? 0 : REST_MS));
    }
    client.close();
  }

  async #transfer(teller: Teller): Promise<CommandCallOutcome> {
    const { client, index, random } = teller;
    const from = drawAccount(random, undefined);
    const to = drawAccount(random, from);
    const transfer: Transfer = { from, to, amount: 1 + random.below(99), outcome: 'unknown' };
    const id = `${index}.${teller.sentTransfers}`;
    const ledger = `ledger:${index}:${Math.floor(teller.sentTransfers / LEDGER_ENTRIES)}`;
    teller.sentTransfers += 1;
    this.#transfers.set(id, transfer);

    // At `sloppy`, a read after WATCH may be stale, so only the strict clients compute balances themselves.
    const styles = client.isStrict ? (['watch', 'watch', 'script'] as const) : (['script', 'script', 'multi'] as const);
    const usesSecondDb = from.db === SECOND_DB || to.db === SECOND_DB;
    const kind = usesSecondDb ? 'two databases' : (styles[random.below(styles.length)] as CallKind);
    const entry = ['RPUSH', ledger, id];
    let outcome: CommandCallOutcome;
    if (kind === 'watch') outcome = await transferWithWatch(client, transfer, entry);
    else if (kind !== 'script') outcome = await client.askAll([entry, ...incrementCommands(transfer)]);
    else outcome = await client.ask(['EVAL', TRANSFER_SCRIPT, '3', from.key, to.key, ledger, `${transfer.amount}`, id]);

    const result = this.#count(kind, outcome);
    transfer.outcome = result === 'aborted' ? 'rejected' : result;
    if (result === 'acknowledged') this.#acknowledged.push(id);
    return outcome;
  }

  /** A rename of unknown outcome is repeated. The old key must exist, unless such an attempt has renamed it. */
  async #rename(teller: Teller): Promise<CommandCallOutcome> {
    const { client, index, session, isRenaming: isRepeated } = teller;
    teller.isRenaming = true;
    let outcome = await client.ask(['RENAME', sessionKey(index, session), sessionKey(index, session + 1)]);
    if (isRepeated && outcome.kind === 'wrong' && outcome.text.endsWith('ERR no such key')) {
      outcome = { kind: 'answered', reply: 'OK' };
    }
    const result = this.#count('rename', outcome);
    if (result === 'acknowledged') teller.session += 1;
    teller.isRenaming = result === 'unknown' || (result === 'rejected' && isRepeated);
    return outcome;
  }

  async #auditLoop(): Promise<void> {
    while (this.#isRunning) {
      const outcome = await this.#auditor.askAll(AUDIT);
      if (this.#count('audit', outcome) === 'acknowledged' && outcome.kind === 'answered') {
        const [first, , second] = outcome.reply as [number, Reply, number];
        if (first + second !== TOTAL)
          this.#report(`an atomic read found the total ${first + second}, and not ${TOTAL}`);
      }
      this.#auditor.close();
      await sleep(AUDIT_INTERVAL_MS);
    }
  }

  /** An unexpected reply is a violation, and leaves the outcome unknown. */
  #count(kind: CallKind, outcome: CommandCallOutcome): keyof CallCounts {
    const replies = outcome.kind === 'answered' ? [outcome.reply].flat() : [];
    const error = outcome.kind === 'wrong' ? outcome.text : replies.find((one) => one instanceof ErrorReply)?.message;
    if (error !== undefined) this.#report(`unexpected reply to ${kind}: ${error}`);
    if ('code' in outcome) this.errors.set(outcome.code, (this.errors.get(outcome.code) ?? 0) + 1);
    let result: keyof CallCounts = 'rejected';
    if (error !== undefined || outcome.kind === 'unknown') result = 'unknown';
    else if (outcome.kind === 'answered') result = outcome.reply === null ? 'aborted' : 'acknowledged';
    const counts = this.counts.get(kind) ?? { acknowledged: 0, aborted: 0, rejected: 0, unknown: 0 };
    counts[result] += 1;
    this.counts.set(kind, counts);
    return result;
  }

  #report(violation: string): void {
    this.violations.push(`${new Date().toISOString()} ${violation}`);
  }
}

function sumCommand(db: number): string[] {
  const keys = ACCOUNTS.filter((account) => account.db === db).map(({ key }) => key);
  return ['EVAL', SUM_SCRIPT, String(keys.length), ...keys];
}

function drawAccount(random: Random, except: Account | undefined): Account {
  const choices = (random.fraction() < HOT_SHARE ? HOT_ACCOUNTS : ACCOUNTS).filter((account) => account !== except);
  return choices[random.below(choices.length)] as Account;
}

/** Begins in database 0. */
function incrementCommands({ from, to, amount }: Transfer): Transaction {
  const add = ({ db, key, isHash }: Account, change: number): Transaction => [
    ...(from.db === 0 && to.db === 0 ? [] : [['SELECT', String(db)]]),
    [...(isHash ? ['HINCRBY', key, BALANCE_FIELD] : ['INCRBY', key]), String(change)],
  ];
  return [...add(from, -amount), ...add(to, amount)];
}

async function transferWithWatch(
  client: NemesisClient,
  { from, to, amount }: Transfer,
  entry: readonly string[],
): Promise<CommandCallOutcome> {
  const replies: Reply[] = [];
  try {
    for (const command of [['WATCH', from.key, to.key], readCommand(from), readCommand(to)]) {
      const outcome = await client.ask(command);
      if (outcome.kind === 'unknown') return { kind: 'rejected', code: outcome.code };
      if (outcome.kind !== 'answered') return outcome;
      replies.push(outcome.reply);
      client.reconnects = false;
    }
    const [fromBalance = 0, toBalance = 0] = replies.slice(1).map((reply) => Number(replyToText(reply)));
    return await client.askAll([writeCommand(from, fromBalance - amount), writeCommand(to, toBalance + amount), entry]);
  } finally {
    client.reconnects = true;
  }
}
