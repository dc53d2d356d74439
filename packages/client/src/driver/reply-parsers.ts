/** Converts RESP replies into the library's results and errors. */
import { latin1Text } from '@torc/base/bytes';
import { CodecError, stripNothingWasWrittenClause } from '@torc/base/errors';
import { ErrorReply, MapReply, type Reply } from '@torc/wire/resp/reply';
import { bufferOf, isByteArray } from '../api/bytes.ts';
import type { PendingCall } from '../api/call.ts';
import { decodeHexVector, Context } from '../api/context.ts';
import type { Applied, Met, Reading, Resolution } from '../api/driver.ts';
import { TorcError, UnknownOutcome, type TorcErrorCode } from '../api/errors.ts';
import type { ScriptValue } from '../api/script-value.ts';

const CODES: Readonly<Record<string, TorcErrorCode>> = {
  NOAUTH: 'denied',
  DENIED: 'denied',
  NOPERM: 'denied',
  DISKFULL: 'full',
  OOM: 'full',
  OVERLOADED: 'busy',
  BUSY: 'busy',
  SIBLINGS: 'too-many-siblings',
  UNAVAILABLE: 'unavailable',
  LOADING: 'unavailable',
  LEVEL: 'level-impossible',
  TIMEOUT: 'timed-out',
  DAMAGED: 'damaged',
  IOERR: 'io',
  STOPPED: 'unavailable',
  NOFEED: 'no-feed',
  RESYNC: 'resync',
};

const UNSUPPORTED =
  /unknown command|unknown subcommand|not supported|this node is alone|support disabled|older release|NOPROTO/i;

const SCRIPT_NOT_RUN = /^(CROSSSLOT |ERR unknown command|ERR member \S+ runs an older release)/;

/**
 * Converts an error reply to a `TorcError`; returns `undefined` for other replies. A `STOPPED` reply to a write becomes
 * `UnknownOutcome`, because the write may have been applied.
 */
export function errorOfReply(reply: Reply, { id, isWrite, runsScript }: PendingCall): TorcError | undefined {
  if (!(reply instanceof ErrorReply)) return undefined;
  const { code, text } = reply;
  if (code === 'UNKNOWN') return new UnknownOutcome(/^UNKNOWN id=(\S+)/.exec(text)?.[1] ?? id, text);
  if (code === 'STOPPED' && isWrite) return new UnknownOutcome(id, text);
  const known = CODES[code];
  if (known !== undefined) return new TorcError(known, text);
  if (runsScript && !SCRIPT_NOT_RUN.test(text)) return new TorcError('script', text);
  return new TorcError(UNSUPPORTED.test(text) ? 'unsupported' : 'invalid', text);
}

/** Wraps an error in `UnknownOutcome`, for a write that may have been applied. */
export function toUnknownOutcomeError(error: TorcError, { id }: PendingCall): TorcError {
  if (error instanceof UnknownOutcome) return error;
  return new UnknownOutcome(
    id,
    `the write may or may not have been applied: ${stripNothingWasWrittenClause(error.message)}`,
    {
      cause: error,
    },
  );
}

/** Parses the reply to `TORC.GET` with `MET`: the guarantee that was met, the causal context, then the values. */
export function parseTorcGetReply(reply: Reply): Reading {
  const list = listOf(reply);
  const [met, digits] = list;
  // The causal context arrives as hexadecimal text. A byte array came over the network, so it is decoded and validated
  // now. A string is not decoded until its first use.
  const context = Context.of(typeof digits === 'string' ? digits : decodeHexVector(textOf(digits)));
  return { context, values: list.slice(2).map(valueOf), met: metOf(met) };
}

/** Parses the reply to `EVAL`. */
export function parseEvalReply(reply: Reply): ScriptValue {
  if (isByteArray(reply)) return bufferOf(reply);
  if (reply instanceof ErrorReply) return new TorcError('script', reply.text);
  if (typeof reply === 'boolean') return Number(reply);
  return reply === null || typeof reply !== 'object' ? reply : flatOf(reply).map(parseEvalReply);
}

/** Parses the reply to `PUBLISH`. */
export function parsePublishReply(reply: Reply): number {
  if (typeof reply !== 'number') throw new CodecError('expected the number of receivers');
  return reply;
}

/**
 * Parses the reply to `TORC.PUT`: a map with the write's identifier (node and timestamp) and the replicas that have it.
 */
export function parseTorcPutReply(reply: Reply): Applied {
  const fields = flatOf(reply);
  const dot = textOf(fieldOf(fields, 'dot'));
  const homes = listOf(fieldOf(fields, 'homes') ?? []).map(textOf);
  return { dot, homes, met: metOf(fieldOf(fields, 'met')) };
}

/** Parses the reply to a `DEL` of one key. */
export function parseDelReply(reply: Reply): boolean {
  if (typeof reply !== 'number') throw new CodecError('expected a number of keys');
  return reply > 0;
}

/** Parses the reply to `TORC.RESOLVE`. The outcome is either the whole reply or its first field. */
export function parseResolveWriteOutcomeReply(reply: Reply): Resolution {
  const words = typeof reply === 'string' || isByteArray(reply) ? [reply] : flatOf(reply);
  const word = words.map((one) => (isText(one) ? textOf(one).toLowerCase() : '')).find((text) => text !== 'outcome');
  if (word === 'applied') return 'applied';
  if (word === 'not-seen') return 'not-seen';
  throw new CodecError('expected applied or not-seen');
}

/** Parses the reply to `SCAN`: the next cursor and a page of keys. */
export function parseScanReply(reply: Reply): { readonly cursor: string; readonly keys: readonly Uint8Array[] } {
  const [cursor, keys, ...others] = listOf(reply);
  const text = textOf(cursor);
  if (keys === undefined || others.length > 0 || !/^\d{1,20}$/.test(text))
    throw new CodecError('expected a cursor and a list of keys');
  return { cursor: text, keys: listOf(keys).map(valueOf) };
}

function metOf(reply: Reply | undefined): Met {
  const met = textOf(reply);
  if (met !== 'linearizable' && met !== 'eventual') throw new CodecError('expected linearizable or eventual');
  return met;
}

function fieldOf(fields: readonly Reply[], name: string): Reply | undefined {
  for (let at = 0; at < fields.length; at += 2) if (textOf(fields[at]) === name) return fields[at + 1];
  return undefined;
}

function flatOf(reply: Reply): readonly Reply[] {
  return reply instanceof MapReply ? reply.pairs.flat() : listOf(reply);
}

function listOf(reply: Reply): readonly Reply[] {
  if (!Array.isArray(reply)) throw new CodecError('expected an array');
  return reply as readonly Reply[];
}

function isText(reply: Reply | undefined): boolean {
  return typeof reply === 'string' || isByteArray(reply);
}

function textOf(reply: Reply | undefined): string {
  if (typeof reply === 'string') return reply;
  if (!isByteArray(reply)) throw new CodecError('expected a string');
  return latin1Text(reply);
}

function valueOf(reply: Reply): Buffer {
  if (!isByteArray(reply)) throw new CodecError('expected a bulk string');
  return bufferOf(reply);
}
