/**
 * Where simulated clients reach a running member. It takes the same two ways as the RESP server: a command runs at once
 * if this node leads its partition, and is forwarded otherwise.
 */
import { asciiBytes } from '@torc/base/bytes';
import type { Clock } from '@torc/base/ports/clock';
import { positionOf } from '@torc/base/position';
import type { Level } from '@torc/base/level';
import type { LeaderApi, RoutedRequest, RequestOutcome } from '@torc/node/request';
import type { BucketKey } from './buckets.ts';
import { textOf, type SimCommand, type SimReply, type SimRunner } from './sim-runner.ts';

export interface SimRequest extends SimCommand {
  readonly level: Level;
}

export interface Answer extends SimReply {
  /** `silent`: the node never answered. */
  readonly outcome: 'applied' | 'rejected' | 'unknown' | 'silent';
  /** A write that was kept as hints, or a read from copies and hints. */
  readonly isWeak?: boolean;
}

const UNKNOWN: Answer = { outcome: 'unknown', values: [] };
/** The node stepped down in some partition. That ends all commands that wait for the same batches. */
const ABANDONED: Answer = { ...UNKNOWN, code: 'abandoned' };

export class SimServer {
  readonly #leaders: LeaderApi;
  readonly #clock: Clock;
  readonly #runner: SimRunner;
  /** Answers to commands that ran at once, until their batches are committed. */
  readonly #parked = new Set<{ batch: number; answer: Answer; send(answer: Answer): void }>();

  constructor(leaders: LeaderApi, runner: SimRunner, clock: Clock) {
    this.#clock = clock;
    this.#leaders = leaders;
    this.#runner = runner;
  }

  partitionOf({ db, key }: BucketKey): number {
    return this.#leaders.partitionAt(db, positionOf(asciiBytes(key), 0, key.length)) as number;
  }

  ask(request: SimRequest, deadlineMs: number): Promise<Answer> {
    const { db, key, twin, kind, isPlain, value, expected, context, expiresAtMs, level } = request;
    const command: RoutedRequest = {
      arc: this.#leaders.arcAt(db, positionOf(asciiBytes(key), 0, key.length)) as number,
      body: asciiBytes(JSON.stringify({ db, key, twin, kind, isPlain, value, expected, context, expiresAtMs })),
      writes: kind !== 'read',
      level,
    };
    return new Promise((send) => {
      if (level === 'quorum' && twin === undefined && this.#runsHere(request, command, send)) return;
      this.#leaders.run(command, deadlineMs, (outcome) => send(answerOf(request, outcome)));
    });
  }

  onCommitted(batch: number): void {
    for (const parked of this.#parked)
      if (parked.batch <= batch && this.#parked.delete(parked)) parked.send(parked.answer);
  }

  onAbandoned(above: number): void {
    for (const parked of this.#parked) if (parked.batch > above && this.#parked.delete(parked)) parked.send(ABANDONED);
  }

  #runsHere({ db, key }: BucketKey, { body, level, writes }: RoutedRequest, send: (answer: Answer) => void): boolean {
    const { local } = this.#leaders;
    const askedMs = this.#clock.monotonicMs();
    if (!local.begin(db, positionOf(asciiBytes(key), 0, key.length), writes, level)) return false;
    const ran = this.#runner.run(body);
    if (ran instanceof Promise) {
      local.cancel();
      // The command meets the same failure when it runs again.
      ran.catch(() => {});
      return false;
    }
    if (!local.end(askedMs)) return false;
    const answer = answerIn(ran.reply);
    if (ran.pendingBatch === 0) send(answer);
    else this.#parked.add({ batch: ran.pendingBatch, answer, send });
    return true;
  }
}

function answerOf({ kind }: SimRequest, outcome: RequestOutcome): Answer {
  switch (outcome.outcome) {
    case 'answered':
      return { ...answerIn(outcome.reply), isWeak: outcome.isWeak };
    case 'rejected':
      return { outcome: 'rejected', values: [], code: outcome.code };
    case 'done':
      return kind === 'write' ? { outcome: 'applied', values: [] } : UNKNOWN;
    case 'unknown':
      return UNKNOWN;
  }
}

function answerIn(bytes: Uint8Array): Answer {
  const reply = JSON.parse(textOf(bytes)) as SimReply;
  return { ...reply, outcome: reply.code === undefined ? 'applied' : 'rejected' };
}
