/**
 * Entity tags and conditional requests (RFC 9110, section 13). A value's tag is its digest, as DIGEST returns it. All
 * nodes therefore agree on it, and the leader evaluates a write's condition atomically, as an option of SET or DELEX.
 */
import type { IncomingHttpHeaders } from 'node:http';
import { valueDigestOf } from '@torc/commands/strings/comparison';
import { HttpError } from '../http-error.ts';

/** It has the length of a digest, but equals none. */
const NO_DIGEST = '-'.repeat(16);

const TAG = /(W\/)?"([^"]*)"/g;
const ONE_TAG = /^(W\/)?"([^"]*)"$/;

export function entityTagOf(value: Uint8Array): string {
  return `"${valueDigestOf({ bytes: value, valueStart: 0, valueEnd: value.length })}"`;
}

export function preconditionFailed(): HttpError {
  return new HttpError('PRECONDITION', "the key's current value does not meet the condition: read it again");
}

/** Whether a read may be answered with 304. Throws an `HttpError` if `If-Match` fails. */
export function isNotModified(headers: IncomingHttpHeaders, tag: string): boolean {
  const { 'if-match': match, 'if-none-match': noneMatch } = headers;
  if (match !== undefined && !lists(match, tag, false)) throw preconditionFailed();
  return noneMatch !== undefined && lists(noneMatch, tag, true);
}

/** Returns the options of SET that express the request's condition. */
export function setConditionArgs({ 'if-match': match, 'if-none-match': noneMatch }: IncomingHttpHeaders): string[] {
  if (match !== undefined && noneMatch !== undefined) {
    throw new HttpError('MISMATCH', 'a write takes either If-Match or If-None-Match, not both');
  }
  if (match !== undefined) return match === '*' ? ['XX'] : ['IFDEQ', digestIn(match, false)];
  if (noneMatch !== undefined) return noneMatch === '*' ? ['NX'] : ['IFDNE', digestIn(noneMatch, true)];
  return [];
}

/** Returns the options of DELEX that express the request's condition. */
export function deleteConditionArgs({ 'if-match': match, 'if-none-match': noneMatch }: IncomingHttpHeaders): string[] {
  if (noneMatch !== undefined) throw new HttpError('ERR', 'DELETE does not support If-None-Match: use If-Match');
  if (match === undefined) return [];
  return match === '*' ? ['IFDNE', NO_DIGEST] : ['IFDEQ', digestIn(match, false)];
}

function lists(header: string, tag: string, acceptsWeak: boolean): boolean {
  if (header === '*') return true;
  return [...header.matchAll(TAG)].some(
    ([, weakPrefix, text]) => `"${text}"` === tag && (acceptsWeak || weakPrefix === undefined),
  );
}

function digestIn(header: string, acceptsWeak: boolean): string {
  const [, weakPrefix, text] = ONE_TAG.exec(header) ?? [];
  if (text === undefined) {
    throw new HttpError('ERR', 'the condition of a write must be * or one entity tag, with its quotation marks');
  }
  return /^[\da-f]{16}$/.test(text) && (acceptsWeak || weakPrefix === undefined) ? text : NO_DIGEST;
}
