/**
 * Tracks the connections in MONITOR mode (monitors), and sends each of them one line per command.
 *
 * 1. While there is no monitor, the only cost per command is a check of the flag `any`.
 * 2. Administrative commands are not shown, as in Redis. In other commands, arguments that may be passwords are
 *    redacted.
 * 3. Lines are written at the end of the event-loop turn, so they never interrupt a reply.
 * 4. Line length is limited, and a monitor that falls behind or loses its permissions is disconnected.
 * 5. A script's commands are shown after the script, when it has ended. An abandoned attempt shows none.
 */
import { latin1Text } from '@torc/base/bytes';
import type { Clock } from '@torc/base/ports/clock';
import { CommandPermissions } from '../../acl/command-permissions.ts';
import type { CommandArgs } from '../../args.ts';
import type { Call } from '../../call.ts';
import type { Command } from '../../command.ts';
import type { Session } from '../../session.ts';
import { REDACTED } from '../info/slow-log.ts';

/**
 * Limits on MONITOR output: the bytes and arguments shown per command, and the unread bytes per monitoring client.
 * Published in `docs/reference/limits.md`.
 */
const MAX_SHOWN_BYTES = 16 * 1024;
const MAX_SHOWN_ARGS = 1024;
const MAX_BACKLOG_BYTES = 8 * 1024 * 1024;

const NO_ARGS: CommandArgs = { bytes: new Uint8Array(0), starts: new Int32Array(0), ends: new Int32Array(0), count: 0 };

/** The connection of a monitor. */
export interface MonitorOutput {
  /** The size of the output that the client has not read yet, including both command replies and MONITOR lines. */
  readonly backlogBytes: number;
  /** Sends lines, given with one character per byte. */
  push(lines: string): void;
  /**
   * Closes the monitor's connection. If the reason is that the client is not reading, `heldBytes` is the size of its
   * unread output.
   */
  disconnect(heldBytes?: number): void;
}

export interface MonitorsDeps {
  readonly clock: Clock;
  /**
   * The definition of the MONITOR command. It is used to check that a monitoring client still has permission to run it.
   */
  readonly command: Command;
  outputOf(session: Session): MonitorOutput | undefined;
}

export class Monitors {
  any = false;
  readonly #deps: MonitorsDeps;
  /**
   * For each session in MONITOR mode, the output that was produced in this event-loop turn and has not been sent yet.
   */
  readonly #pending = new Map<Session, string>();
  /** The lines of running scripts, and the time of the first line, by the id of the client. */
  readonly #scripts = new Map<number, { readonly wallMs: number; lines: string }>();
  #isFlushSet = false;

  constructor(deps: MonitorsDeps) {
    this.#deps = deps;
  }

  has(session: Session): boolean {
    return this.#pending.has(session);
  }

  add(session: Session): void {
    if (!this.has(session)) this.#pending.set(session, '');
    this.any = true;
  }

  remove(session: Session): void {
    this.#pending.delete(session);
    this.any = this.#pending.size > 0;
    if (this.any) this.abandon(session);
    else this.#scripts.clear();
  }

  /** Forgets the commands of a client's script that will be started again. */
  abandon({ id }: Session): void {
    if (this.any) this.#scripts.delete(id);
  }

  feed({ args, node, session }: Call, command: Command): void {
    // Redis marks scripts as `skip_monitor` too, but shows them all the same.
    if (command.flags.includes('admin') || (command.flags.includes('skip_monitor') && command.script === undefined))
      return;
    const client = session.isUnixSocket ? `unix:${session.address().replace(/:0$/, '')}` : session.address();
    const lineAt = (wallMs: number): string =>
      `+${(wallMs / 1000).toFixed(3)}000 [${session.db} ${client}] ${argumentsText(command, args)}\r\n`;
    const nowMs = node.wallMs();
    const script = this.#scripts.get(session.id) ?? { wallMs: nowMs, lines: '' };
    // A forwarded script has no client here. It was shown by the node that forwarded it.
    if (session.isScript && session.id !== 0) {
      if (script.lines.length <= MAX_BACKLOG_BYTES) script.lines += lineAt(nowMs);
      this.#scripts.set(session.id, script);
      return;
    }
    this.#scripts.delete(session.id);
    this.#show(command.runsQueue === true ? script.lines + lineAt(nowMs) : lineAt(script.wallMs) + script.lines);
  }

  #show(text: string): void {
    for (const [monitor, lines] of this.#pending) {
      if (lines.length <= MAX_BACKLOG_BYTES) this.#pending.set(monitor, lines + text);
    }
    if (this.#isFlushSet) return;
    this.#isFlushSet = true;
    this.#deps.clock.onTurnEnd(() => this.#flush());
  }

  #flush(): void {
    this.#isFlushSet = false;
    for (const [session, lines] of this.#pending) {
      this.#pending.set(session, '');
      const output = this.#deps.outputOf(session);
      const heldBytes = (output?.backlogBytes ?? 0) + lines.length;
      const isBehind = heldBytes > MAX_BACKLOG_BYTES;
      if (isBehind || !this.#isAllowed(session)) {
        this.remove(session);
        output?.disconnect(isBehind ? heldBytes : undefined);
      } else if (lines !== '' && !session.closing) {
        output?.push(lines);
      }
    }
  }

  #isAllowed({ account, db }: Session): boolean {
    return (
      account !== undefined &&
      account.rights.denial(new CommandPermissions(this.#deps.command, NO_ARGS, db)) === undefined
    );
  }
}

function argumentsText(command: Command, args: CommandArgs): string {
  const { bytes, starts, ends, count } = args;
  const words: string[] = [];
  for (let leftBytes = MAX_SHOWN_BYTES; words.length < Math.min(count, MAX_SHOWN_ARGS) && leftBytes > 0;) {
    const arg = words.length;
    const whole = bytes.subarray(starts[arg], ends[arg]);
    const more = whole.length > leftBytes ? `... (${whole.length - leftBytes} more bytes)` : '';
    words.push(command.isSecret?.(args, arg) === true ? REDACTED : escaped(whole.subarray(0, leftBytes)) + more);
    leftBytes -= whole.length;
  }
  if (words.length < count) words.push(`... (${count - words.length} more arguments)`);
  return words.map((word) => `"${word}"`).join(' ');
}

const ESCAPES: Readonly<Record<string, string>> = {
  '"': '\\"',
  '\\': '\\\\',
  '\n': '\\n',
  '\r': '\\r',
  '\t': '\\t',
  '\x07': '\\a',
  '\b': '\\b',
};

/** Escapes a string as Redis does. */
function escaped(bytes: Uint8Array): string {
  return latin1Text(bytes).replaceAll(
    /["\\]|[^ -~]/g,
    (char) => ESCAPES[char] ?? `\\x${char.charCodeAt(0).toString(16).padStart(2, '0')}`,
  );
}
