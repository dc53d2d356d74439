/** Classifies the target's errors, and waits before retries. `docs/using/errors-and-retries.md` explains the codes. */
import { setTimeout as sleep } from 'node:timers/promises';
import { ErrorReply, type Reply, causeOfError } from '@torc/wire/resp/reply';
import { isFullBudgetError } from '../../budget/budget-watch.ts';
import { Backoff, RETRY_POLICIES } from '../../retry.ts';
import { FullBudgetError, ImportError, stripControlCharacters } from '../import-error.ts';

/** A transient failure of the target. */
export interface RetryableFailure {
  readonly text: string;
  /** Whether the commands may have run, or may still run. */
  readonly isUncertain: boolean;
}

/** A fatal error reply, such as NOAUTH or DISKFULL, with which all later requests would fail too. */
export class TargetRefusal extends ImportError {}

const NOT_RUN = new Set(['UNAVAILABLE', 'TIMEOUT', 'LOADING', 'BUSY', 'OVERLOADED', 'OOM', 'IOERR', 'MOVED']);
const UNCERTAIN = new Set(['UNKNOWN', 'STOPPED']);
const FATAL = new Set(['NOAUTH', 'WRONGPASS', 'NOPERM', 'DENIED', 'DISKFULL', 'DAMAGED', 'LEVEL']);

/**
 * A forwarded command starts within 3 s or never. After this long, an attempt with an unknown outcome can no longer
 * overwrite the work of its retry.
 */
const FENCE_MS = 3500;
const NOTE_AFTER_MS = 5000;

/** Returns the errors among `replies[from, to)`, including those within the reply of EXEC. */
export function errorRepliesIn(replies: readonly Reply[], from: number, to: number): ErrorReply[] {
  const last = replies[to - 1];
  const all = [...replies.slice(from, to), ...(to - from > 1 && Array.isArray(last) ? (last as Reply[]) : [])];
  return all.filter((reply) => reply instanceof ErrorReply).map(causeOfError);
}

/** Returns `undefined` if these errors concern the request itself. Throws if they would affect all later requests. */
export function retryableFailureOf(errors: readonly ErrorReply[]): RetryableFailure | undefined {
  const fatal = errors.find(({ code }) => FATAL.has(code));
  if (fatal !== undefined) throw new TargetRefusal(`the target refused: ${stripControlCharacters(fatal.text)}`);
  const uncertain = errors.find(({ code }) => UNCERTAIN.has(code));
  const error = uncertain ?? errors.find(({ code }) => NOT_RUN.has(code));
  return error === undefined ? undefined : { text: error.text, isUncertain: uncertain !== undefined };
}

/** The pauses between the attempts to get past one transient failure. */
export class ImportTargetRetryBackoff {
  readonly #backoff = new Backoff(RETRY_POLICIES.importTarget);
  #fullBudget: Backoff | undefined;
  #note: ((line: string) => void) | undefined;

  /** `note` is called once, if the failure lasts. */
  constructor(note: (line: string) => void) {
    this.#note = note;
  }

  async wait({ text, isUncertain }: RetryableFailure): Promise<void> {
    if (isFullBudgetError(text)) {
      this.#fullBudget ??= new Backoff(RETRY_POLICIES.fullBudget);
      if (this.#fullBudget.nextPauseMs() === undefined) throw new FullBudgetError(stripControlCharacters(text));
    }
    const pauseMs = this.#backoff.nextPauseMs();
    if (pauseMs === undefined) {
      throw new ImportError(
        `the target has failed for two minutes (${stripControlCharacters(text)}): check it with torc status`,
      );
    }
    if (this.#backoff.elapsedMs > NOTE_AFTER_MS) {
      this.#note?.(`the target is failing (${stripControlCharacters(text)}); retrying for up to two minutes`);
      this.#note = undefined;
    }
    await sleep(isUncertain ? FENCE_MS : pauseMs);
  }
}
