/** What the doors of a ring answer, as values and errors of the library. */
import { CodecError } from '@torc/base/errors';
import { ErrorReply, MapReply, type Reply } from '@torc/wire/resp/reply';
import { bufferOf } from '../api/bytes.ts';
import type { Call } from '../api/call.ts';
import { Context } from '../api/context.ts';
import type { Applied, Met, Reading, Resolution } from '../api/driver.ts';
import { TorcError, UnknownOutcome, type TorcErrorCode } from '../api/errors.ts';

const CODES: Readonly<Record<string, TorcErrorCode>> = {
  DISKFULL: 'full',
  OOM: 'full',
  SIBLINGS: 'too-many-siblings',
  UNAVAILABLE: 'unavailable',
  LEVEL: 'level-impossible',
  TIMEOUT: 'timed-out',
  DAMAGED: 'damaged',
  IOERR: 'io',
  STOPPED: 'unavailable',
};

const NOT_OFFERED = /unknown command|unknown subcommand|not supported|this node is alone|support disabled|NOPROTO/i;

/** An error reply as the error of a call. `STOPPED` of a write leaves its outcome open. */
export function errorOf(reply: ErrorReply, isWrite: boolean, id: string | undefined): TorcError {
  const { code, text } = reply;
  if (code === 'UNKNOWN') return new UnknownOutcome(/^UNKNOWN id=(\S+)/.exec(text)?.[1] ?? id, text);
  if (code === 'STOPPED' && isWrite) return new UnknownOutcome(id, text);
  const known = CODES[code];
  if (known !== undefined) return new TorcError(known, text);
  return new TorcError(NOT_OFFERED.test(text) ? 'unsupported' : 'invalid', text);
}

/** What `read` makes of a reply. Throws what an error reply says. */
export function answerOf<T>(reply: Reply, { id, isWrite }: Pick<Call, 'id' | 'isWrite'>, read: (reply: Reply) => T): T {
  if (reply instanceof ErrorReply) throw errorOf(reply, isWrite, id);
  return read(reply);
}

/** Of `TORC.GET`: the guarantee if it was asked for, a context, then the values. */
export function readingOf(reply: Reply): Reading {
  const list = listOf(reply);
  const met = metOf(list[0]);
  const [context, ...values] = met === undefined ? list : list.slice(1);
  if (context === undefined) throw new CodecError('a reading without a context');
  return { context: contextOf(textOf(context)), values: values.map(valueOf), ...met };
}

/** Of `GET`, on a node that is alone: it tells no context. */
export function plainReadingOf(reply: Reply): Reading {
  return { context: Context.EMPTY, values: reply === null ? [] : [valueOf(reply)] };
}

/** Of `TORC.PUT`: a map of dot and homes. */
export function appliedOf(reply: Reply): Applied {
  const fields = fieldsOf(reply);
  const homes = fields.get('homes');
  return {
    dot: textOf(fields.get('dot')),
    homes: homes === undefined ? [] : listOf(homes).map(textOf),
    ...metOf(fields.get('met')),
  };
}

/** Of `DEL` of one key. */
export function removedOf(reply: Reply): boolean {
  if (typeof reply !== 'number') throw new CodecError('a count of keys was expected');
  return reply > 0;
}

/** Of `TORC.RESOLVE`: the word, alone or in front. */
export function resolutionOf(reply: Reply): Resolution {
  const words = typeof reply === 'string' || reply instanceof Uint8Array ? [reply] : flatOf(reply);
  const word = words.map((one) => (isText(one) ? textOf(one).toLowerCase() : '')).find((text) => text !== 'outcome');
  if (word === 'applied') return 'applied';
  if (word === 'not-seen') return 'not-seen';
  throw new CodecError('neither applied nor not-seen');
}

/** Of `SCAN`: where the next page begins, and keys. */
export function pageOf(reply: Reply): { readonly cursor: string; readonly keys: readonly Uint8Array[] } {
  const [cursor, keys, ...others] = listOf(reply);
  const text = textOf(cursor);
  if (keys === undefined || others.length > 0 || !/^\d{1,20}$/.test(text)) throw new CodecError('no page of a scan');
  return { cursor: text, keys: listOf(keys).map(valueOf) };
}

function metOf(reply: Reply | undefined): { readonly met: Met } | undefined {
  const met = isText(reply) ? textOf(reply) : '';
  return met === 'linearizable' || met === 'eventual' ? { met } : undefined;
}

function contextOf(hex: string): Context {
  try {
    return Context.parse(hex);
  } catch (error) {
    throw new CodecError(error instanceof Error ? error.message : 'no context');
  }
}

function fieldsOf(reply: Reply): ReadonlyMap<string, Reply> {
  const flat = flatOf(reply);
  const fields = new Map<string, Reply>();
  for (let at = 0; at + 1 < flat.length; at += 2) fields.set(textOf(flat[at]), flat[at + 1] as Reply);
  return fields;
}

function flatOf(reply: Reply): readonly Reply[] {
  return reply instanceof MapReply ? reply.pairs.flat() : listOf(reply);
}

function listOf(reply: Reply): readonly Reply[] {
  if (!Array.isArray(reply)) throw new CodecError('a list was expected');
  return reply as readonly Reply[];
}

function isText(reply: Reply | undefined): boolean {
  return typeof reply === 'string' || reply instanceof Uint8Array;
}

function textOf(reply: Reply | undefined): string {
  if (typeof reply === 'string') return reply;
  if (reply instanceof Uint8Array) return Buffer.from(reply).toString('latin1');
  throw new CodecError('a text was expected');
}

function valueOf(reply: Reply): Buffer {
  if (!(reply instanceof Uint8Array)) throw new CodecError('a value was expected');
  return bufferOf(reply);
}
