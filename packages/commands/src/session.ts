/**
 * What a command sees of its connection: arguments, reply, the node, and the little state that Redis keeps per client.
 */
import { cutCopy } from '@torc/base/slab';
import type { TorcNode } from '@torc/node/node';
import type { Keyspace } from '@torc/node/store/keyspace';
import { NextVersion, ReadView } from '@torc/node/store/views';
import type { Level } from '@torc/node/admin/ring-api';
import { printableText } from '@torc/base/bytes';
import type { ReplyBuffer } from '@torc/wire/resp/reply-buffer';
import type { KeyFilter } from './acl/rights.ts';
import type { Account } from '@torc/server/acl/users';
import type { Command } from './command.ts';
import type { CommandArgs } from './args.ts';
import { keyArguments } from './table/keys.ts';
import type { ServerInfo } from '@torc/server/admin/server-info';
import { parseInt64, type Int64 } from './values/int64.ts';
import { Departure } from '@torc/server/resp/ring/departure';
import { RecentWrites } from './recent-writes.ts';
import type { RingHost } from '@torc/server/admin/ring-host';
import type { Transaction } from './transaction.ts';

/** What a message shows of an argument. */
const SHOWN_BYTES = 128;

/** A safe integer with its sign. */
const MOST_DIGITS = 17;

export class Session {
  readonly id: number;
  readonly node: TorcNode;
  keyspace: Keyspace;
  /** The command's arguments as ranges; the name is argument 0. */
  args: CommandArgs;
  readonly reply: ReplyBuffer;
  readonly info: ServerInfo;
  readonly view: ReadView = new ReadView();
  readonly next: NextVersion = new NextVersion();
  db = 0;
  name = '';
  /** Whether its commands have to be checked: it has not authenticated, or its user may not do everything. */
  isChecked = false;
  /** `undefined`: it has not authenticated, or no client has this session. */
  account: Account | undefined;
  /** The batch that the current reply waits for; 0 for none. */
  waitBatch = 0;
  /** Between MULTI and EXEC, and from WATCH on. */
  transaction: Transaction | undefined;
  /** What the ring answered of the command's keys, by argument: they are looked at in place of what this node holds. */
  reads: ReadonlyMap<number, Uint8Array | undefined> | undefined;
  /** The command whose `begin` has been called, until it has run. */
  begun: Command | undefined;
  /** What `Command.begin` brought. */
  brought: unknown;
  /** CLIENT REPLY: whether replies leave. `skip` holds for the next command, `skipping` for the present one. */
  replies: 'on' | 'off' | 'skip' | 'skipping' = 'on';
  /** CLIENT NO-EVICT: cut last (`held-memory.ts`). CLIENT NO-TOUCH: kept and shown. */
  noEvict = false;
  noTouch = false;
  libraryName = '';
  libraryVersion = '';
  /** The name of the last command, for CLIENT LIST. */
  command = '';
  /** When it came, and when it last began to run the commands that had arrived, by the monotonic clock. */
  openedMs = 0;
  lastInputMs = 0;
  /** Where the reply of the command that runs begins in `reply`; moves when what stands before it is sent or rewritten. */
  replyBegin = 0;
  /** Set to end the connection once what is written so far has left. */
  closing = false;
  /** On a node of a ring; a lone node gets one when it becomes a ring. */
  host: RingHost | undefined;
  readLevel: Level = 'quorum';
  writeLevel: Level = 'quorum';
  /** TORC.LEVEL has set `readLevel`, which then takes precedence over READONLY. */
  isReadLevelExplicit = false;
  /** READONLY: replicas answer reads from their own copy. */
  readsCopies = false;
  /** By when leaders have to answer its commands, by the monotonic clock; without it, each as long as the ring's requests may take. */
  deadlineMs: number | undefined;
  /** Set by a command whose reply names the nodes that hold what it tells of: writes it once these are known, by their actors. */
  heldBy: ((reply: ReplyBuffer, actors: readonly number[]) => void) | undefined;
  readonly departure: Departure;
  readonly recentWrites: RecentWrites = new RecentWrites();

  constructor(id: number, node: TorcNode, args: CommandArgs, reply: ReplyBuffer, info: ServerInfo, host?: RingHost) {
    this.id = id;
    this.node = node;
    this.keyspace = node.keyspace;
    this.args = args;
    this.reply = reply;
    this.info = info;
    this.host = host;
    this.departure = new Departure(host);
    if (host === undefined) return;
    this.readLevel = host.ring.options.readLevel;
    this.writeLevel = host.ring.options.writeLevel;
  }

  /** An argument in memory of its own. */
  copy(arg: number): Uint8Array {
    return cutCopy(this.args.bytes, this.args.starts[arg] as number, this.args.ends[arg] as number);
  }

  /** Where the client is, for the slow log. */
  address(): string {
    return this.info.client(this.id)?.address ?? '';
  }

  /** The keys that a command which lists keys may show; `undefined`: all. */
  visibleKeys(): KeyFilter | undefined {
    if (!this.isChecked) return undefined;
    return this.account === undefined ? () => false : this.account.rights.readable(this.db);
  }

  /** The reply rests on everything written so far, by anybody. */
  waitForAll(): void {
    const { openBatch, openBytes } = this.node;
    this.waitBatch = openBytes > 0 ? openBatch : Math.max(this.waitBatch, openBatch - 1);
  }

  /** Sees that the records of the command's keys can be read in this turn: throws what reading them throws. */
  touch(command: Command): void {
    if (command.places !== undefined) {
      for (const key of command.places(this)) {
        this.keyspace.read(key.bucket, key.bytes, key.start, key.end, this.view);
      }
      return;
    }
    for (const arg of keyArguments(command, this.args.count)) {
      const start = this.args.starts[arg] as number;
      this.keyspace.read(this.db, this.args.bytes, start, this.args.ends[arg] as number, this.view);
    }
  }

  /** An argument as text for a message or a name: ASCII, the rest escaped; cut behind `most` bytes. */
  text(arg: number, most: number = SHOWN_BYTES): string {
    const { bytes, starts, ends } = this.args;
    const start = starts[arg] as number;
    return printableText(bytes, start, Math.min(ends[arg] as number, start + most));
  }

  /** Whether an argument is this word; `lower` is in lower case. */
  isWord(arg: number, lower: string): boolean {
    const { bytes, starts, ends } = this.args;
    const start = starts[arg] as number;
    if ((ends[arg] as number) - start !== lower.length) return false;
    for (let i = 0; i < lower.length; i += 1) {
      if (((bytes[start + i] as number) | 0x20) !== (lower.charCodeAt(i) | 0x20)) return false;
    }
    return true;
  }

  /** An argument as a safe integer, or `undefined`: digits with an optional minus, no blanks, no leading zeros. */
  integer(arg: number): number | undefined {
    const text = this.text(arg, MOST_DIGITS + 1);
    if (!/^(0|-?[1-9][0-9]{0,15})$/.test(text)) return undefined;
    const value = Number(text);
    return Number.isSafeInteger(value) ? value : undefined;
  }

  /** An argument as an integer of 64 bits, or `undefined`. */
  int64(arg: number): Int64 | undefined {
    return parseInt64(this.args.bytes, this.args.starts[arg] as number, this.args.ends[arg] as number);
  }

  /** As `int64`, of a part of the arguments' bytes. */
  int64Between(start: number, end: number): Int64 | undefined {
    return parseInt64(this.args.bytes, start, end);
  }
}
