/**
 * The server of a node that runs in a program: commands come as arguments and are answered with values, without a
 * connection. On a member it also runs the commands that other nodes forward.
 */
import { assert } from '@torc/base/assert';
import { CodecError, Refusal } from '@torc/base/errors';
import type { Level } from '@torc/base/level';
import { cutBytes } from '@torc/base/slab';
import { DEFAULT_RING_API, RingApi } from '@torc/node/admin/ring-api';
import type { NodePorts } from '@torc/node/compose';
import type { TorcNode } from '@torc/node/node';
import { NeedsDisk } from '@torc/storage/read/needs-disk';
import { BatchWaits } from '@torc/storage/commit-log/batch-waits';
import { DEFAULT_RESP_LIMITS } from '@torc/wire/resp/limits';
import type { Reply } from '@torc/wire/resp/reply';
import type { Command } from '../command.ts';
import type { CommandArgs } from '../args.ts';
import { dispatch } from '../dispatch.ts';
import { askLeader } from '../routing/forward.ts';
import { RespServer } from '@torc/server/resp/resp-server';
import { thrown } from '../render.ts';
import type { Render } from '@torc/server/resp/ring/parked-replies';
import type { RingHost } from '@torc/server/admin/ring-host';
import { Session } from '../session.ts';
import { commandKeys } from '../table/keys.ts';
import { ReplyValues } from './reply-values.ts';

/** The ring's answer comes so long before the call ends: it says more than that there was none in time. */
const EARLIER_MS = 20;

type Words = readonly (string | Uint8Array)[];

/** Repeats a read that saw a write which the disk has refused since. */
type Again = () => Reply | Promise<Reply>;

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
  readonly #resp: RespServer;
  /** One for all commands: a reply is written and taken without a wait in between. */
  readonly #reply = new ReplyValues();
  /** The session of the next command. A command that needs its session after a wait takes it away. */
  #idle: Session | undefined;

  constructor(node: TorcNode, { clock, random }: NodePorts) {
    const { member } = node;
    const ringHost = member && {
      ring: new RingApi(member, clock),
      placeOf: () => undefined,
      listed: [],
      leaders: member.router,
    };
    this.#resp = new RespServer(node, clock, {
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
    member?.begin(this.#resp.runner);
  }

  /**
   * Runs SCAN or a command on one key. Gives its reply, which may be an error: at once where nothing has to be waited
   * for, and never when the node is killed. Refusals and disk errors of this node are thrown as they are.
   */
  ask(words: Words, db: number, level: Level, call: EmbeddedCall): Reply | Promise<Reply> {
    const { info, node, ringHost, table } = this.#resp;
    const args = argsOf(words, this.#idle?.args);
    const session = (this.#idle ??= new Session(0, node, args, this.#reply, info, ringHost));
    session.args = args;
    session.db = db;
    session.readLevel = level;
    session.writeLevel = level;
    session.waitBatch = 0;
    const command = dispatch(session, table);
    if (command === undefined) return this.#reply.take();
    if (ringHost !== undefined) return this.#askRing(session, command, ringHost, call);
    const again = (): Reply | Promise<Reply> => this.ask(words, db, level, call);
    try {
      if (command.begin === undefined) return this.#runHere(session, command, call, again);
    } catch (error) {
      if (!(error instanceof NeedsDisk)) throw error;
    }
    return this.#runLoaded(session, command, call, again);
  }

  async #askRing(session: Session, command: Command, host: RingHost, call: EmbeddedCall): Promise<Reply> {
    this.#idle = undefined;
    const { clock, node } = this.#resp;
    assert(node.member !== undefined, 'a node of a ring is a member');
    const leftMs = call.leftMs - Math.min(EARLIER_MS, call.leftMs / 2);
    const ring = new RingApi(node.member, clock, { ...DEFAULT_RING_API, deadlineMs: leftMs });
    session.deadlineMs = clock.monotonicMs() + leftMs;
    call.mayHaveBegun = true;
    try {
      const render = await (command.onRing?.(session, ring, host) ??
        new Promise<Render>((resolve) => {
          askLeader(session, host, command, resolve);
        }));
      render(this.#reply);
    } catch (error) {
      this.#reply.forgetReply();
      if (!(error instanceof CodecError)) throw error;
      thrown(error)(this.#reply);
    }
    return this.#reply.take();
  }

  async #runLoaded(session: Session, command: Command, call: EmbeddedCall, again: Again): Promise<Reply> {
    this.#idle = undefined;
    const { node } = session;
    if (command.begin === undefined) await node.load(commandKeys(command, session));
    else session.brought = await command.begin(session);
    call.check();
    return node.withLoaded(() => this.#runHere(session, command, call, again));
  }

  /** The only replica answers when the batch that the reply rests on is durable. */
  #runHere(session: Session, command: Command, call: EmbeddedCall, again: Again): Reply | Promise<Reply> {
    try {
      if (command.writes) session.keyspace.prepare();
      command.run(session);
    } catch (error) {
      this.#reply.forgetReply();
      throw error;
    }
    call.mayHaveBegun = true;
    const reply = this.#reply.take();
    if (session.waitBatch <= session.node.durableBatch) return reply;
    return this.batches.wait(session.waitBatch).then((isDurable) => {
      if (isDurable) return reply;
      if (command.writes) throw new Refusal('disk-full', 'the disk is full: nothing was written');
      return again();
    });
  }
}

/** Texts are ASCII. The arrays of `spare` are used again where they are long enough. */
function argsOf(words: Words, spare: CommandArgs | undefined): CommandArgs {
  const count = words.length;
  const bytes = cutBytes(words.reduce((sum, { length }) => sum + length, 0));
  const fits = spare !== undefined && spare.starts.length >= count;
  const { starts, ends } = fits ? spare : { starts: new Int32Array(count), ends: new Int32Array(count) };
  let at = 0;
  for (let arg = 0; arg < count; arg += 1) {
    const word = words[arg] as string | Uint8Array;
    if (typeof word === 'string') for (let i = 0; i < word.length; i += 1) bytes[at + i] = word.charCodeAt(i);
    else bytes.set(word, at);
    starts[arg] = at;
    at += word.length;
    ends[arg] = at;
  }
  return { bytes, starts, ends, count };
}
