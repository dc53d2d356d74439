/**
 * The door of a node that runs in a program: commands come as arguments and are answered with values, without a connection.
 * It also carries out what other nodes bring to this one as a leader.
 */
import { assert } from '@torc/base/assert';
import { asciiBytes } from '@torc/base/bytes';
import type { Clock } from '@torc/base/ports/clock';
import { RingApi, type Level } from '@torc/node/api/ring-api';
import type { LeaderRing } from '@torc/node/leader/leader-ring';
import type { Member } from '@torc/node/membership/member';
import { DEFAULT_RESP_LIMITS } from '@torc/wire/resp/limits';
import type { Reply } from '@torc/wire/resp/reply';
import { ReplyBuffer } from '@torc/wire/resp/reply-buffer';
import { ReplyDecoder } from '@torc/wire/resp/reply-decoder';
import { dispatch } from './dispatch.ts';
import { argsFrom } from './led/body.ts';
import { askLeader } from './led/ask-leader.ts';
import type { Render } from './ring/parked-replies.ts';
import type { RingHost } from './ring/ring-host.ts';
import { RespDoor } from './resp-door.ts';
import { Session } from './session.ts';

export interface ProgramCommand {
  readonly db: number;
  readonly level: Level;
  /** By when it has to be answered, by the monotonic clock. */
  readonly deadlineMs: number;
}

export class ProgramDoor {
  /** It never listens. */
  readonly #door: RespDoor;
  readonly #ringHost: RingHost;

  constructor(member: Member, leaders: LeaderRing, clock: Clock, random: () => number) {
    this.#ringHost = { ring: new RingApi(member, clock), placeOf: () => undefined, listed: [], leaders };
    this.#door = new RespDoor(member.node, clock, {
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
      random,
      shutdown: () => {},
      memoryBytes: 0,
      ringHost: this.#ringHost,
    });
    leaders.begin(this.#door.runner);
  }

  /** Runs a command that has keys. Settles with its reply, which may be an error; never, when the node is killed meanwhile. */
  ask(words: readonly (string | Uint8Array)[], { db, deadlineMs, level }: ProgramCommand): Promise<Reply> {
    const { info, node, table } = this.#door;
    const args = argsFrom(words.map((word) => (typeof word === 'string' ? asciiBytes(word) : word)));
    const session = new Session(0, node, args, new ReplyBuffer(), info, this.#ringHost);
    session.db = db;
    session.readLevel = level;
    session.writeLevel = level;
    session.deadlineMs = deadlineMs;
    const command = dispatch(session, table);
    if (command === undefined) return Promise.resolve(replyIn(session.reply));
    return new Promise((resolve, reject) => {
      askLeader(session, this.#ringHost, command, (render: Render) => {
        try {
          render(session.reply);
          resolve(replyIn(session.reply));
        } catch (error) {
          reject(error);
        }
      });
    });
  }
}

function replyIn({ bytes, end }: ReplyBuffer): Reply {
  const decoder = new ReplyDecoder();
  decoder.push(bytes, 0, end);
  const reply = decoder.next();
  assert(reply !== undefined, 'a command writes a whole reply');
  return reply;
}
