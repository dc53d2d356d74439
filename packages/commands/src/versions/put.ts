/** TORC.PUT key value [CONTEXT hex] [ID id] [LEVEL level] [EX s | PX ms | EXAT s | PXAT ms] [MET]. */
import { CodecError } from '@torc/base/errors';
import { decodeVector } from '@torc/base/record/vector-codec';
import { MAX_ID_BYTES } from '@torc/base/record/codec';
import { stampAt } from '@torc/base/record/dot';
import type { Level } from '@torc/base/level';
import { type VersionVector, highestStamp } from '@torc/base/record/version-vector';
import { SKEW_MS } from '@torc/node/peers/receive-message';
import { NOT_AN_INTEGER, SYNTAX_ERROR } from '../command.ts';
import { expiryOption, expiryTime } from '../values/expiry.ts';
import { hexBytes } from '@torc/base/hex';
import { askedMet, possibleLevelOf } from '../routing/level-of.ts';
import type { Session } from '../session.ts';
import { waitForWrite } from '../key-access.ts';
import type { Row } from '../table/row.ts';
import { dotText, memberNames } from './names.ts';
import { recordHere } from './record-here.ts';

const CONTEXT_AHEAD = `ERR the context is ahead of this node's clock by more than ${SKEW_MS / 1000} s: pass what TORC.GET answered, and check the clocks`;

export const torcPut: Row = {
  name: 'torc.put',
  writes: true,
  flags: ['denyoom'],
  keySpecs: [{ flags: ['RW', 'update'] }],
  group: 'string',
  since: '0.1.0',
  summary:
    'Replaces the versions that the context covers, and returns the dot and the replicas known to hold the write. MET adds `linearizable` or `eventual`.',
  syntax:
    'key value [CONTEXT hex] [ID id] [LEVEL level] [EX seconds:integer | PX milliseconds:integer | EXAT unix-time-seconds:unix-time | PXAT unix-time-milliseconds:unix-time] [MET]',
  run(session): void {
    const { args, keyspace, db, next, node, reply } = session;
    const met = askedMet(session, 3);
    const options = readOptions(session, args.count - (met === undefined ? 0 : 1));
    if ('problem' in options) return reply.error(options.problem);
    const { context, expiresAtMs, id } = options;
    next.value(args.bytes, args.starts[2] as number, args.ends[2] as number, expiresAtMs).named(id);
    keyspace.write(db, args.bytes, args.starts[1] as number, args.ends[1] as number, next, context);
    waitForWrite(session);
    const { actor } = node.identity;
    const dot = dotText(node, { actor, stamp: keyspace.lastStamp });
    session.heldBy = (into, actors) => {
      // Field by field: this is the library's write path, and `value` allocates for each field of a map.
      into.map(met === undefined ? 2 : 3);
      for (const item of ['dot', dot, 'homes', memberNames(node, actors)]) into.value(item);
      if (met !== undefined) for (const item of ['met', met]) into.text(item);
    };
    session.heldBy(reply, [actor]);
  },
};

interface Options {
  /** ms since 1970; 0 means never. */
  readonly expiresAtMs: number;
  readonly context?: VersionVector;
  readonly id?: Uint8Array;
  readonly level?: Level;
}

type Option = Partial<Options> | { readonly problem: string };

/** Each option once, in any order; or what is wrong with them. */
function readOptions(session: Session, count: number): Options | { readonly problem: string } {
  let options: Options = { expiresAtMs: 0 };
  const seen = new Set<string>();
  for (let arg = 3; arg < count; arg += 2) {
    const option = arg + 1 === count ? { problem: SYNTAX_ERROR } : readOption(session, arg);
    if ('problem' in option) return option;
    const [name = ''] = Object.keys(option);
    if (seen.has(name)) return { problem: SYNTAX_ERROR };
    seen.add(name);
    options = { ...options, ...option };
  }
  return options;
}

function readOption(session: Session, arg: number): Option {
  if (session.isWord(arg, 'context')) return readContext(session, arg + 1);
  if (session.isWord(arg, 'id')) {
    const id = session.copy(arg + 1);
    if (id.length === 0 || id.length > MAX_ID_BYTES) return { problem: `ERR an id has 1 to ${MAX_ID_BYTES} bytes` };
    return { id };
  }
  if (session.isWord(arg, 'level')) {
    const level = possibleLevelOf(session, arg + 1);
    return typeof level === 'object' ? level : { level };
  }
  const expiry = expiryOption(session, arg);
  if (expiry === undefined) return { problem: SYNTAX_ERROR };
  const amount = session.int64(arg + 1);
  if (amount === undefined) return { problem: NOT_AN_INTEGER };
  const expiresAtMs = expiryTime(expiry, amount, session.node.wallMs());
  return expiresAtMs === undefined ? { problem: "ERR invalid expire time in 'torc.put' command" } : { expiresAtMs };
}

/**
 * A write gets a stamp above its context, and the node's stamps never go back. So a context may move them no further than
 * a peer's clock may. Stamps that the node or the record already has move nothing.
 */
function isCredible(session: Session, stamp: number): boolean {
  if (stamp <= Math.max(stampAt(session.node.wallMs() + SKEW_MS), session.keyspace.lastStamp)) return true;
  return stamp <= highestStamp(recordHere(session)?.vector ?? []);
}

function readContext(session: Session, arg: number): Option {
  const bytes = hexBytes(Buffer.from(session.copy(arg)).toString('latin1'));
  if (bytes !== undefined) {
    try {
      const context = decodeVector(bytes);
      return isCredible(session, highestStamp(context)) ? { context } : { problem: CONTEXT_AHEAD };
    } catch (error) {
      if (!(error instanceof CodecError)) throw error;
    }
  }
  return { problem: 'ERR a context is what TORC.GET answered, unchanged' };
}
