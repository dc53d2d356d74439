/**
 * Runs job queues with their own worker programs, configured only by a URL. A producer adds one job for each number on
 * its input, and prints whether that was acknowledged. A job appends its number to a file, so the record of completed
 * jobs does not depend on Torc.
 */
import assert from 'node:assert/strict';
import { type ChildProcess, execFile, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { fetchTorcProcessStatus, TorcRing } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';
import { installPrograms } from './installed.ts';

const [node, python] = [installPrograms('node'), installPrograms('python')];
const noSidekiq = spawnSync('sidekiq', ['--version']).status !== 0 && 'needs Sidekiq (Debian: ruby-sidekiq)';
export const skip = skipUnlessTorc || node.missing || python.missing || noSidekiq;

export interface JobQueue {
  readonly name: string;
  readonly db: number;
  readonly cwd: string;
  readonly worker: string;
  readonly producer: string;
}

/** The only sharded database of the ring. */
export const SHARDED_DB = 15;

function bullMq(db: number, prefix = ''): JobQueue {
  const [worker = '', producer = ''] = ['worker', 'producer'].map((role) => `node bullmq-jobs.mjs ${role} ${prefix}`);
  return { name: `BullMQ in database ${db}`, db, cwd: node.folder, worker, producer };
}

export const BULLMQ = bullMq(0);
export const BULLMQ_SHARDED = bullMq(SHARDED_DB, '{bull}');
export const CELERY: JobQueue = {
  name: 'Celery',
  db: 0,
  cwd: python.folder,
  worker: 'venv/bin/python -m celery -A celery_jobs worker --concurrency 2',
  producer: 'venv/bin/python celery_jobs.py',
};
export const RQ: JobQueue = {
  name: 'RQ',
  db: 0,
  cwd: python.folder,
  worker: 'venv/bin/python -m rq.cli worker --url URL',
  producer: 'venv/bin/python rq_jobs.py',
};
export const SIDEKIQ: JobQueue = {
  name: 'Sidekiq',
  db: 0,
  cwd: fileURLToPath(new URL('ruby', import.meta.url)),
  worker: 'sidekiq -r ./sidekiq_jobs.rb',
  producer: 'ruby sidekiq_jobs.rb',
};

const LIMIT_MS = 300_000;

export async function runBullMqFeatures(url: string, ...prefix: readonly string[]): Promise<void> {
  const args = ['bullmq-features.mjs', url, ...prefix];
  const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: node.folder, timeout: 120_000 });
  assert.equal(stdout, 'done\n');
}

/** A running worker and producer. */
export class QueueRun implements Disposable {
  readonly #queue: JobQueue;
  readonly #folder = mkdtempSync(join(tmpdir(), 'torc-jobs-'));
  readonly #completedFile = join(this.#folder, 'completed');
  readonly #worker: ChildProcess;
  readonly #producer: ChildProcess;
  readonly #outcomes: string[] = [];
  #added = 0;
  /** The end of what both programs have logged. */
  #log = '';

  constructor(queue: JobQueue, port: number) {
    this.#queue = queue;
    writeFileSync(this.#completedFile, '');
    const url = `redis://127.0.0.1:${port}${queue.db === 0 ? '' : `/${queue.db}`}`;
    const env = { ...process.env, REDIS_URL: url, COMPLETED_FILE: this.#completedFile };
    const log = (chunk: Buffer): string => (this.#log = (this.#log + chunk.toString()).slice(-3000));
    const start = (line: string): ChildProcess => {
      const [file = '', ...args] = line.replace('URL', url).trim().split(' ');
      // A worker gets its own process group, so that its children can be killed with it.
      const child = spawn(file === 'node' ? process.execPath : file, args, { cwd: queue.cwd, env, detached: true });
      child.stderr.on('data', log);
      return child;
    };
    this.#worker = start(queue.worker);
    this.#worker.stdout?.on('data', log);
    this.#producer = start(queue.producer);
    assert.ok(this.#producer.stdout !== null);
    createInterface({ input: this.#producer.stdout }).on('line', (line) => this.#outcomes.push(line));
  }

  /** Starts to add jobs, and resolves when a tenth of them have completed, so that the others are under way. */
  async add(count: number): Promise<void> {
    const first = this.#added;
    this.#added += count;
    this.#producer.stdin?.write(Array.from({ length: count }, (_, n) => `${first + n}\n`).join(''));
    await this.#until('jobs complete', () => [...this.#completed()].filter((n) => n >= first).length >= count / 10);
  }

  /** Waits until every acknowledged job has completed, and returns the errors of those that were not acknowledged. */
  async finish(): Promise<string[]> {
    const exited = once(this.#producer, 'close');
    this.#producer.stdin?.end();
    assert.deepEqual([await exited, this.#outcomes.length], [[0, null], this.#added], this.#log);
    await this.#until('every acknowledged job completes', () => {
      const completed = this.#completed();
      return this.#outcomes.every((outcome, number) => outcome !== 'acknowledged' || completed.has(number));
    });
    return this.#outcomes.filter((outcome) => outcome !== 'acknowledged');
  }

  #completed(): Set<number> {
    return new Set(readFileSync(this.#completedFile, 'utf8').split('\n').slice(0, -1).map(Number));
  }

  async #until(what: string, holds: () => boolean): Promise<void> {
    const { name } = this.#queue;
    const check = (): boolean => {
      assert.ok(this.#worker.exitCode === null && !this.#producer.exitCode, `a program of ${name} has ended`);
      return holds();
    };
    await until(`${name}: ${what}`, LIMIT_MS, check).catch((error: unknown) =>
      assert.fail(`${String(error)}\n${this.#log}`),
    );
  }

  [Symbol.dispose](): void {
    for (const { pid, exitCode } of [this.#worker, this.#producer]) {
      if (pid !== undefined && exitCode === null) process.kill(-pid, 'SIGKILL');
    }
    rmSync(this.#folder, { recursive: true, force: true });
  }
}

/** Starts a ring whose first node leads nothing, so that its clients survive every leader's death. */
export async function startRing(): Promise<TorcRing> {
  const ring = await TorcRing.start({ flags: ['--unsharded', '0-14'] });
  using client = await RawRespClient.connect(ring.node(1).port);
  await client.command('TORC.QUIESCE', 'n1', '3600000');
  return ring;
}

/** Kills the leader of a queue's keys, and starts it again once another node has taken over. */
export async function killLeader(ring: TorcRing, { db }: JobQueue): Promise<void> {
  const victim = await until('a node other than the first leads the queue', LIMIT_MS, async () => {
    const statuses = await Promise.all(ring.nodes.map(fetchTorcProcessStatus));
    const classes = statuses[0]?.ring?.classes ?? [];
    const leaders = classes.find(({ name }) => name === (db === SHARDED_DB ? 'default' : 'unsharded'))?.leaders ?? [];
    const leader = leaders[db === SHARDED_DB ? Math.floor((BULL_SLOT * leaders.length) / 16_384) : db];
    const at = statuses.findIndex((status) => status.ring?.actor === leader);
    return at > 0 ? at + 1 : undefined;
  });
  await ring.node(victim).kill();
  await ring.waitForFailover();
  await ring.node(victim).restart();
}

/** The slot of the hash tag `{bull}`. */
const BULL_SLOT = 9263;
