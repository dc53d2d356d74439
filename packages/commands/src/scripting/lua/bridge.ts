/**
 * The interface between a running script and the node. The files in this folder know nothing else of the node, so they
 * also run in a worker thread. Everything that crosses the interface is plain data, and all strings are byte strings.
 */
import type { RespProtocol } from '@torc/wire/resp/reply-buffer';

/** The source of a script or of a function library, with its SHA-1 in lower-case hexadecimal. */
export interface LuaProgramSource {
  readonly sha: string;
  readonly source: string;
}

export interface ScriptInvocation {
  readonly program: LuaProgramSource;
  /** The function to call, if the program is a library. */
  readonly functionName: string | undefined;
  /** These two arrays become the script's tables, so the script may change them. */
  readonly keys: string[];
  readonly args: string[];
  /** The client's protocol, in which the script's result is encoded. */
  readonly protocol: RespProtocol;
  /** The state from which `math.random` starts: an integer below 2^48. */
  readonly randomState: number;
}

/** A command that a script wants to `run`, or for which it wants to `check` the caller's permissions. */
export interface ScriptCommandRequest {
  readonly kind: 'run' | 'check';
  readonly words: readonly string[];
  /** The protocol that the script has chosen with `redis.setresp`. */
  readonly protocol: RespProtocol;
}

/** Both methods may throw to end the script. The script cannot catch that. */
export interface ScriptHost {
  /**
   * Returns an array that starts with the RESP reply, and is valid until the next request. The reply to a `check` is 1
   * or 0.
   */
  serve(request: ScriptCommandRequest): Uint8Array;
  /** Called about every 10,000 steps of the script, with the number of steps so far. */
  checkpoint(steps: number): void;
}

/** The host of a script that pauses at the next opportunity while `isPauseDue` is set. */
export interface PausingScriptHost extends ScriptHost {
  readonly isPauseDue: boolean;
}

/** How a script in a worker ended: with its RESP reply, or with the description of a limit that it exceeded. */
export type ScriptOutcome =
  { readonly kind: 'reply'; readonly reply: Uint8Array } | { readonly kind: 'limit'; readonly problem: string };

export type ScriptStep = ScriptCommandRequest | ScriptOutcome;

/** The port for running long scripts off the main thread. */
export interface ScriptWorkers {
  start(invocation: ScriptInvocation): WorkerScriptExecution;
  /** Releases idle workers. Running scripts must be stopped first. */
  close(): void;
}

export interface WorkerScriptExecution {
  /**
   * Returns the script's next request, or its end: at once if the script gets there quickly, and otherwise as a promise
   * that never rejects. The result is `undefined` after `stop`. `reply` answers the previous request, and must not
   * change until the result is known.
   */
  next(reply?: Uint8Array): ScriptStep | undefined | Promise<ScriptStep | undefined>;
  /** Ends the script, whatever it is doing. Does nothing if the script has ended. */
  stop(): void;
}
