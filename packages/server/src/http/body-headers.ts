/**
 * Rejects the headers that give a request's body another meaning than its plain bytes. If they were ignored, compressed
 * bytes or a fragment would be stored as the value.
 */
import { isAscii } from 'node:buffer';
import type { IncomingHttpHeaders } from 'node:http';
import { HttpError } from './http-error.ts';

const CHARSET = /;\s*charset="?([^";\s]+)/i;

/** Throws an `HttpError` unless the bytes that Node.js delivers are the whole content, without any coding. */
export function requireUnencodedBody(headers: IncomingHttpHeaders): void {
  // RFC 9112, section 6.1. Node.js removes only the chunked coding.
  if (hasOtherCoding(headers['transfer-encoding'], 'chunked')) {
    throw new HttpError(
      'NOTIMPLEMENTED',
      'the only supported Transfer-Encoding is chunked: send the body uncompressed',
    );
  }
  // RFC 9110, section 15.5.16.
  if (hasOtherCoding(headers['content-encoding'], 'identity')) {
    throw new HttpError(
      'ENCODING',
      'Content-Encoding is not supported: send the body uncompressed, or omit the header to store the compressed bytes',
    );
  }
  // RFC 9110, section 14.5.
  if (headers['content-range'] !== undefined) {
    throw new HttpError('ERR', 'Content-Range is not supported: send the whole value, or use the command SETRANGE');
  }
}

/**
 * Throws an `HttpError` if a body that will be read as UTF-8 is declared to have another character set. ASCII is
 * accepted, because some clients declare ISO-8859-1 by default.
 */
export function requireUtf8(headers: IncomingHttpHeaders, body: Buffer): void {
  const charset = CHARSET.exec(headers['content-type'] ?? '')?.[1];
  if (charset === undefined || /^utf-?8$/i.test(charset) || isAscii(body)) return;
  throw new HttpError('MEDIATYPE', 'JSON must be in UTF-8: convert the body, and correct the charset in Content-Type');
}

export function hasBody(headers: IncomingHttpHeaders): boolean {
  return headers['transfer-encoding'] !== undefined || Number(headers['content-length'] ?? 0) > 0;
}

function hasOtherCoding(header: string | undefined, accepted: string): boolean {
  return header?.split(',').some((coding) => !['', accepted].includes(coding.trim().toLowerCase())) ?? false;
}
