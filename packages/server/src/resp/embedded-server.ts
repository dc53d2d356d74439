/**
 * The server of a node that runs in a program: commands come as arguments and are answered with values, without a
 * connection. On a member it also runs the commands that other nodes forward.
 */
import { Refusal } from '@torc/base/errors';
import type { Level } from '@torc/base/level';
import { cutBytes } from '@torc/base/slab';
import { DEFAULT_RING_API, RingApi } from '@torc/node/api/ring-api';
import type { NodePorts } from '@torc/node/compose';
import type { TorcNode } from '@torc/node/node';
import { NeedsDisk } from '@torc/storage/read/needs-disk';
import { BatchWaits } from '@torc/storage/commit-log/batch-waits';
import { DEFAULT_RESP_LIMITS } from '@torc/wire/resp/limits';
import type { Reply } from '@torc/wire/resp/reply';
import { callCommand } from './call-command.ts';
import type { Command } from './command.ts';
import type { CommandArgs } from './command-args.ts';
import { dispatch } from './dispatch.ts';
import { askLeader } from './led/ask-leader.ts';
import { RespDoor } from './resp-door.ts';
import { thrown } from './ring/outcomes.ts';
import type { Render } from './ring/parked-replies.ts';
import { Session } from './session.ts';
import { commandKeys } from './table/command-keys.ts';
import { ReplyValues } from './reply-values.ts';

/** The ring's answer comes so long before the call ends: it says more than that there was none in time. */
const EARLIER_MS = 20;

/** The program's side of one command. */
export interface EmbeddedCall {
  readonly leftMs: number;
  /** Set before the command can have an effect. */
  mayHaveBegun: boolean;
  /** Throws when the program no longer waits. */
  check(): void;
}

export class EmbeddedServer {
  /** The node's listener tells it of batches. */
  readonly batches: BatchWaits = new BatchWaits();
  /** It never listens. */
  readonly #resp: RespDoor;
  /** One for all commands: a reply is written and taken without a wait in between. */
  readonly #reply = new ReplyValues();

  constructor(node: TorcNode, { clock, random }: NodePorts) {
    const { member } = node;
    const ringHost = member && {
      ring: new RingApi(member, clock),
      placeOf: () => undefined,
      listed: [],
      leaders: member.leaders,
    };
    this.#resp = new RespDoor(node, clock, {
      host: '',
      port: 0,
      maxConnections: 0,
      limits: DEFAULT_RESP_LIMITS,
      version: '',
      runId: '',
      directory: '',
      sync: 'always',
      debugAllowed: false,
      saves: { list: () => Promise.resolve([]), remove: () => Promise.resolve() },
      random: () => random.uint32() / 2 ** 32,
      shutdown: () => {},
      memoryBytes: 0,
      ...(ringHost && { ringHost }),
    });
    member?.leaders.begin(this.#resp.runner);
  }

  /** Runs SCAN or a command on one key. Settles with its reply, which may be an error; never, when the node is killed. */
  async ask(words: readonly (string | Uint8Array)[], db: number, level: Level, call: EmbeddedCall): Promise<Reply> {
    const { clock, info, node, ringHost, table } = this.#resp;
    const session = new Session(0, node, argsOf(words), this.#reply, info, ringHost);
    session.db = db;
    session.readLevel = level;
    session.writeLevel = level;
    const command = dispatch(session, table);
    if (command === undefined) return this.#reply.take();
    try {
      if (ringHost === undefined || node.member === undefined) return await this.#runHere(session, command, call);
      const leftMs = call.leftMs - Math.min(EARLIER_MS, call.leftMs / 2);
      const ring = new RingApi(node.member, clock, { ...DEFAULT_RING_API, deadlineMs: leftMs });
      session.deadlineMs = clock.monotonicMs() + leftMs;
      call.mayHaveBegun = true;
      const render = await (command.onRing?.(session, ring, ringHost) ??
        new Promise<Render>((resolve) => {
          askLeader(session, ringHost, command, resolve);
        }));
      render(this.#reply);
    } catch (error) {
      thrown(error)(this.#reply);
    }
    return this.#reply.take();
  }

  /** The only replica answers when the batch that the reply rests on is durable. */
  async #runHere(session: Session, command: Command, call: EmbeddedCall): Promise<Reply> {
    const { node } = session;
    if (command.begin !== undefined) session.brought = await command.begin(session);
    try {
      callCommand(session, command, false);
    } catch (error) {
      if (!(error instanceof NeedsDisk)) throw error;
      await node.load(commandKeys(command, session));
      call.check();
      node.withLoaded(() => callCommand(session, command, false));
    }
    call.mayHaveBegun = true;
    const reply = this.#reply.take();
    if (session.waitBatch <= node.durableBatch || (await this.batches.wait(session.waitBatch))) return reply;
    if (command.writes) throw new Refusal('disk-full', 'the disk is full: nothing was written');
    // It read a write that the disk has refused since.
    session.waitBatch = 0;
    return this.#runHere(session, command, call);
  }
}

/** Texts are ASCII. */
function argsOf(words: readonly (string | Uint8Array)[]): CommandArgs {
  const count = words.length;
  const bytes = cutBytes(words.reduce((sum, { length }) => sum + length, 0));
  const args = { bytes, starts: new Int32Array(count), ends: new Int32Array(count), count };
  let at = 0;
  for (let arg = 0; arg < count; arg += 1) {
    const word = words[arg] as string | Uint8Array;
    if (typeof word === 'string') for (let i = 0; i < word.length; i += 1) bytes[at + i] = word.charCodeAt(i);
    else bytes.set(word, at);
    args.starts[arg] = at;
    at += word.length;
    args.ends[arg] = at;
  }
  return args;
}
