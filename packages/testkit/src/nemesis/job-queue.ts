/** One job queue of the nemesis: its commands, the record of their outcomes, and the final check. */
import type { Random } from '@torc/base/ports/random';
import { type OperationOutcome, JobQueueChecker } from '@torc/sim/checkers/job-queue';
import { type Reply, replyToText } from '../clients/reply-reader.ts';
import type { CommandCallOutcome, NemesisClient } from './client.ts';

type Words = readonly string[];

/** The commands of one way to build a queue. */
export interface JobQueueCommandSet {
  readonly name: string;
  push(tag: string, job: string, random: Random): Words;
  /** The reply is a job, an array that ends with one, or a null. */
  take(tag: string): Words;
  /** Removes a job from the work in progress. Without this command, `take` removes the job at once. */
  finish?(tag: string, job: string): Words;
  /** The reads that list the waiting jobs, and those in progress. */
  waiting(tag: string): readonly Words[];
  inProgress(tag: string): readonly Words[];
}

const BLOCK_SECONDS = '0.3';

const ADD = `redis.call('HSET', KEYS[2], ARGV[1], ARGV[2]) return redis.call('ZADD', KEYS[1], ARGV[3], ARGV[1])`;
/** Fails if the sorted set and the hash disagree, because `job` is then not a string. */
const TAKE = `local id = redis.call('ZPOPMIN', KEYS[1])[1]
if not id then return false end
local job = redis.call('HGET', KEYS[2], id)
redis.call('HDEL', KEYS[2], id)
redis.call('SADD', KEYS[3], job)
return job`;

const wholeList = (key: string): Words => ['LRANGE', key, '0', '-1'];

export const JOB_QUEUE_COMMAND_SETS: readonly JobQueueCommandSet[] = [
  {
    name: 'BLPOP over two slots',
    push: (tag, job, random) => ['RPUSH', `${tag}:${random.below(2)}`, job],
    take: (tag) => ['BLPOP', `${tag}:0`, `${tag}:1`, BLOCK_SECONDS],
    waiting: (tag) => [wholeList(`${tag}:0`), wholeList(`${tag}:1`)],
    inProgress: () => [],
  },
  {
    name: 'BLMOVE',
    push: (tag, job) => ['LPUSH', `{${tag}}wait`, job],
    take: (tag) => ['BLMOVE', `{${tag}}wait`, `{${tag}}active`, 'RIGHT', 'LEFT', BLOCK_SECONDS],
    finish: (tag, job) => ['LREM', `{${tag}}active`, '1', job],
    waiting: (tag) => [wholeList(`{${tag}}wait`)],
    inProgress: (tag) => [wholeList(`{${tag}}active`)],
  },
  {
    name: 'scripts',
    push: (tag, job, random) => [
      'EVAL',
      ADD,
      '2',
      `{${tag}}order`,
      `{${tag}}jobs`,
      job.split(' ')[0] as string,
      job,
      String(random.below(10)),
    ],
    take: (tag) => ['EVAL', TAKE, '3', `{${tag}}order`, `{${tag}}jobs`, `{${tag}}active`],
    finish: (tag, job) => ['SREM', `{${tag}}active`, job],
    waiting: (tag) => [['HVALS', `{${tag}}jobs`]],
    inProgress: (tag) => [['SMEMBERS', `{${tag}}active`]],
  },
];

/** With this padding, a few dozen jobs need pages. */
const PADDING = ` ${'.'.repeat(100)}`;

export class DeliveryCheckedJobQueue {
  readonly style: JobQueueCommandSet;
  /** The number of calls of `push` and `take`. */
  calls = 0;
  /** The number of jobs whose push was acknowledged, and the number that clients received. */
  pushed = 0;
  taken = 0;
  unknown = 0;
  readonly #tag: string;
  readonly #ledger = new JobQueueChecker();
  readonly #complaints: string[] = [];

  constructor(style: JobQueueCommandSet, tag: string) {
    this.style = style;
    this.#tag = tag;
  }

  async push(client: NemesisClient, random: Random): Promise<OperationOutcome> {
    const job = `job${(this.calls += 1)}${PADDING}`;
    const outcome = this.#outcomeOf(await client.ask(this.style.push(this.#tag, job, random)));
    this.#ledger.pushed(job, outcome);
    if (outcome === 'applied') this.pushed += 1;
    return outcome;
  }

  async take(client: NemesisClient): Promise<OperationOutcome> {
    this.calls += 1;
    const answer = await client.ask(this.style.take(this.#tag));
    const outcome = this.#outcomeOf(answer);
    const job = answer.kind === 'answered' ? textsOf(answer.reply).at(-1) : undefined;
    if (job !== undefined) this.taken += 1;
    if (this.style.finish === undefined) this.#ledger.popped(job, outcome);
    else {
      this.#ledger.moved(job, outcome);
      if (job !== undefined)
        this.#ledger.removed(job, this.#outcomeOf(await client.ask(this.style.finish(this.#tag, job))));
    }
    return outcome;
  }

  /** Returns the violations. `read` runs a command on the healed ring. */
  async judge(read: (command: Words) => Promise<Reply>): Promise<string[]> {
    const jobsOf = async (commands: readonly Words[]): Promise<string[]> => {
      const jobs: string[] = [];
      for (const command of commands) jobs.push(...textsOf(await read(command)));
      return jobs;
    };
    const { style } = this;
    const found = this.#ledger.check(await jobsOf(style.waiting(this.#tag)), await jobsOf(style.inProgress(this.#tag)));
    return [...this.#complaints, ...found].map(
      (what) => `${this.#tag} (${style.name}): ${what.replaceAll(PADDING, '')}`,
    );
  }

  #outcomeOf(answer: CommandCallOutcome): OperationOutcome {
    if (answer.kind === 'answered') return 'applied';
    if (answer.kind === 'rejected' || answer.kind === 'unreachable') return 'rejected';
    if (answer.kind === 'wrong') this.#complaints.push(`wrong answer: ${answer.text}`);
    this.unknown += 1;
    return 'unknown';
  }
}

function textsOf(reply: Reply): string[] {
  return reply === null ? [] : (Array.isArray(reply) ? reply : [reply]).map(replyToText);
}
