/**
 * The connections of a backup, restore or export: to the node that the user named, and directly to leaders if possible.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { ConnectionLost, DEFAULT_PIPELINE_LIMITS, Pipeline } from '@torc/client/connection/pipeline';
import { formatHostPort } from '@torc/client/connection/redis-url';
import { connectionSetupOf } from '@torc/client/connection/setup';
import { createDialer } from '@torc/client/socket';
import type {
  BackupPlan,
  BackupPlanPartition,
  ClientAddress,
  ExportPlan,
  JointSnapshotPlan,
} from '@torc/server/admin/backup-plan';
import { NEEDS_JOINT_SNAPSHOT_ERROR } from '@torc/server/backup/open-snapshots';
import { lookupHost } from '@torc/server/net/host-resolver';
import { encodeRespCommand } from '@torc/wire/resp/encode-command';
import { ErrorReply, type Reply } from '@torc/wire/resp/reply';
import { commandRefusedError, sendCommandToNode, type NodeEndpoint } from '../ask-node.ts';
import { isFullBudgetError } from '../budget/budget-watch.ts';
import { NODEJS_CLIENT_PLATFORM } from '../client-platform.ts';
import { retry, RETRY_POLICIES } from '../retry.ts';
import { sumBy } from '../sum-by.ts';
import { BackupError, FullBudget, LostFeed, NeedsJointSnapshot, TransientBackupError } from './backup-error.ts';

const REPLY_TIMEOUT_MS = 30_000;
const READ_BYTES: number = 512 * 1024;
/** Must be well below the 60 s after which a node frees an idle snapshot or a partially restored collection. */
const KEEP_ALIVE_INTERVAL_MS = 15_000;
/** Keep-alives stop after this time. It is longer than the time limit for retrying an S3 request. */
const MAX_KEEP_ALIVE_MS = 900_000;

/** A failed read of a joint snapshot restarts the whole backup, so it is first repeated. */
const JOINT_READ = { attempts: 4, delayMs: 500 };

/** The errors that a retry cannot fix. */
const PERMANENT = /^(ERR|NOPERM|NOAUTH|DENIED|DISKFULL|SIBLINGS|REFUSED invalid:) /;

export type Words = readonly (string | Uint8Array)[];

export interface NodeConnectionsOptions {
  /** The CLI command that uses the connections. Default: `backup`. */
  readonly program?: 'backup' | 'export';
  readonly keepAliveIntervalMs?: number;
}

export class NodeConnections {
  /** The server's command that takes the program's snapshots. */
  readonly command: string;
  readonly endpoint: NodeEndpoint;
  /** The bytes of the requests and replies that went through `read`, without their framing. */
  transferredBytes = 0;
  #current: ClientAddress;
  readonly #machine = { ...NODEJS_CLIENT_PLATFORM, dial: createDialer(lookupHost, new Uint8Array(READ_BYTES)) };
  readonly #pipelines = new Map<string, Pipeline>();
  /** The other members that cannot be used directly. */
  readonly #failed = new Set<string>();
  readonly #keepAliveIntervalMs: number;
  #isCancelled = false;

  constructor(
    { host, port, credentials }: NodeEndpoint,
    { program = 'backup', keepAliveIntervalMs = KEEP_ALIVE_INTERVAL_MS }: NodeConnectionsOptions = {},
  ) {
    this.command = `TORC.${program.toUpperCase()}`;
    this.#keepAliveIntervalMs = keepAliveIntervalMs;
    this.endpoint = { host, port, credentials };
    this.#current = { host, port };
  }

  /** Whether requests go to another member than the one that the user named. */
  get hasTurned(): boolean {
    return this.#address !== formatHostPort(this.endpoint.host, this.endpoint.port);
  }

  get #address(): string {
    return formatHostPort(this.#current.host, this.#current.port);
  }

  /** Returns separate connections that begin at the current node, so that long replies on them delay none here. */
  fork(): NodeConnections {
    return new NodeConnections({ ...this.endpoint, ...this.#current });
  }

  /** Like `plan`, for the first request. It rejects with an `AskError` that explains a wrong address or password. */
  async firstPlan<Plan extends ExportPlan = BackupPlan>(): Promise<Plan> {
    const reply = await sendCommandToNode(this.endpoint, this.#planWords(), REPLY_TIMEOUT_MS);
    if (!(reply instanceof ErrorReply)) return jsonIn(reply) as Plan;
    throw commandRefusedError(this.#address, reply.text);
  }

  async plan<Plan extends ExportPlan = BackupPlan>(): Promise<Plan> {
    return jsonIn(await this.ask(this.#planWords())) as Plan;
  }

  /** Sends further requests to the next one of these members and the node that the user named, in a cycle. */
  turnToNextOf(others: readonly ClientAddress[]): void {
    const all = new Map(
      [this.endpoint, ...others].map(({ host, port }) => [formatHostPort(host, port), { host, port }]),
    );
    this.#current = [...all.values()][([...all.keys()].indexOf(this.#address) + 1) % all.size] as ClientAddress;
  }

  /** Tries direct connections again, because only they reach a node that holds a share but no longer leads it. */
  async takeJointSnapshot(): Promise<JointSnapshotPlan> {
    this.#failed.clear();
    return jsonIn(await this.ask(this.#planWords('SNAPSHOT'))) as JointSnapshotPlan;
  }

  /** Resolves to the reply to TORC.BUDGETS, or to `undefined` if the node lacks or forbids it. */
  async budgets(): Promise<Uint8Array | undefined> {
    try {
      return (await retryOnTransientBackupError(() => this.ask(['TORC.BUDGETS']))) as Uint8Array;
    } catch (error) {
      this.throwIfCancelled();
      if (!(error instanceof BackupError) || error instanceof TransientBackupError) throw error;
      return undefined;
    }
  }

  /** Rejects with a `TransientBackupError` if a retry may succeed, and otherwise with a `BackupError`. */
  async ask(words: Words, db = 0): Promise<Reply> {
    this.throwIfCancelled();
    return this.#askAt(this.#address, words, db);
  }

  /**
   * Like `ask`, for a repeatable request that names a snapshot. It goes directly to the leader, unless that has failed
   * before. If the leader's address leads to another ring from here, that ring does not know the snapshot.
   */
  async read(share: BackupPlanPartition, words: Words): Promise<Reply> {
    for (let attempt = 1; ; attempt += 1) {
      try {
        return await this.#readOnce(share, words);
      } catch (error) {
        const mayRepeat = share.snapshot !== undefined && attempt < JOINT_READ.attempts;
        if (!(error instanceof TransientBackupError) || !mayRepeat) throw error;
      }
      await sleep(JOINT_READ.delayMs);
      // Only the node that has taken the snapshot can answer after a change of leader.
      if (share.leader) this.#failed.delete(formatHostPort(share.leader.host, share.leader.port));
    }
  }

  async #readOnce(share: BackupPlanPartition, words: Words): Promise<Reply> {
    this.throwIfCancelled();
    const address = this.#directTo(share);
    let reply: Reply | undefined;
    if (address !== undefined) {
      try {
        reply = await this.#askAt(address, words);
      } catch (error) {
        if (!(error instanceof BackupError)) throw error;
        this.#failed.add(address);
      }
    }
    reply ??= await this.ask(words);
    this.transferredBytes += payloadBytes(words) + payloadBytes(reply);
    return reply;
  }

  /**
   * Sends a request to every member that can be reached, so that its effect survives the loss of a node. The cluster id
   * is appended. Resolves to the addresses that have not accepted the request.
   */
  async broadcast({ clusterId, others }: BackupPlan, words: Words): Promise<string[]> {
    const addresses = others.map(({ host, port }) => formatHostPort(host, port));
    const asked = [this.#address, ...addresses.filter((one) => !this.#failed.has(one))];
    const request = clusterId === null ? words : [...words, clusterId];
    const results = await Promise.allSettled(asked.map((address) => this.#askAt(address, request)));
    const reached = asked.filter((_, at) => results[at]?.status === 'fulfilled');
    return [...new Set([this.#address, ...addresses]).difference(new Set(reached))];
  }

  /**
   * Sends `words` periodically while `work` is pending, so that the node does not free the snapshot or collection that
   * they refer to. With `share`, they go to the same node as `read`. Errors are ignored, because the next regular
   * request reports them.
   */
  async keepAliveDuring<T>(work: Promise<T>, words: Words, share?: BackupPlanPartition): Promise<T> {
    let waitedMs = 0;
    const timer = setInterval(() => {
      waitedMs += this.#keepAliveIntervalMs;
      if (waitedMs > MAX_KEEP_ALIVE_MS) clearInterval(timer);
      else void Promise.allSettled([this.#askAt((share && this.#directTo(share)) ?? this.#address, words)]);
    }, this.#keepAliveIntervalMs);
    try {
      return await work;
    } finally {
      clearInterval(timer);
    }
  }

  /** Sends `words` periodically as by `read`, and ignores errors. The caller must clear the interval. */
  keepAlive(words: Words, share: BackupPlanPartition): NodeJS.Timeout {
    return setInterval(() => void Promise.allSettled([this.read(share, words)]), this.#keepAliveIntervalMs);
  }

  /** Frees a snapshot, even after `cancel`. A failure is ignored, because the snapshot then expires. */
  async releaseSnapshot(share: BackupPlanPartition, words: Words): Promise<void> {
    await Promise.allSettled([this.#askAt(this.#directTo(share) ?? this.#address, words)]);
  }

  /** Makes all further requests fail with a `BackupError`. */
  cancel(): void {
    this.#isCancelled = true;
  }

  throwIfCancelled(): void {
    if (this.#isCancelled) throw new BackupError('stopped by a signal');
  }

  /** Also cancels further requests. A keep-alive's retry could otherwise reconnect, and keep the process running. */
  close(): void {
    this.cancel();
    for (const pipeline of this.#pipelines.values()) pipeline.close();
  }

  #directTo({ leader }: BackupPlanPartition): string | undefined {
    const address = leader && formatHostPort(leader.host, leader.port);
    return address !== undefined && this.#failed.has(address) ? undefined : address;
  }

  #planWords(subcommand: 'PLAN' | 'SNAPSHOT' = 'PLAN'): Words {
    return [this.command, subcommand, ...(this.endpoint.credentials.tls === undefined ? [] : ['TLS'])];
  }

  async #askAt(address: string, words: Words, db = 0): Promise<Reply> {
    const pipeline = this.#pipelineTo(address, db);
    const timer = setTimeout(() => pipeline.close(), REPLY_TIMEOUT_MS);
    try {
      const reply = await pipeline.ask(encodeRespCommand(words), { isOver: false, onSend: () => {} });
      if (!(reply instanceof ErrorReply)) return reply;
      const message = `${address} answered: ${reply.text}`;
      if (reply.text.startsWith(NEEDS_JOINT_SNAPSHOT_ERROR))
        throw new NeedsJointSnapshot('the ring has begun to run commands across slots');
      if (/^(RESYNC|NOFEED) /.test(reply.text)) throw new LostFeed(message);
      if (isFullBudgetError(reply.text)) throw new FullBudget(message);
      throw PERMANENT.test(reply.text) ? new BackupError(message) : new TransientBackupError(message);
    } catch (error) {
      if (!(error instanceof ConnectionLost)) throw error;
      throw new TransientBackupError(`the request to ${address} failed: ${error.message}`);
    } finally {
      clearTimeout(timer);
    }
  }

  #pipelineTo(address: string, db: number): Pipeline {
    let pipeline = this.#pipelines.get(`${address}/${db}`);
    if (pipeline === undefined || pipeline.hasEnded) {
      pipeline = new Pipeline(
        this.#machine,
        address,
        DEFAULT_PIPELINE_LIMITS,
        () => {},
        connectionSetupOf(this.endpoint.credentials, db),
      );
      this.#pipelines.set(`${address}/${db}`, pipeline);
    }
    return pipeline;
  }
}

/** Repeats `work` after each `TransientBackupError`, for half a minute. A change of `progress` restarts that time. */
export function retryOnTransientBackupError<T>(
  work: (isRetry: boolean) => Promise<T>,
  progress?: () => number,
): Promise<T> {
  return retry(RETRY_POLICIES.backupNode, (error) => error instanceof TransientBackupError, work, progress);
}

function payloadBytes(value: unknown): number {
  if (value instanceof Uint8Array) return value.length;
  return Array.isArray(value) ? sumBy(value, payloadBytes) : 0;
}

export function jsonIn(reply: Reply): unknown {
  return JSON.parse(Buffer.from(reply as Uint8Array).toString('utf8'));
}
