/** Renders RESP2 replies as JSON, in the form of Upstash's REST API. */
import { ErrorReply, type Reply } from '@torc/wire/resp/reply';
import { jsonErrorBodyOf } from '../http-error.ts';

export type TextEncoding = 'utf8' | 'base64';

/** Returns `{"result": …}`, or the JSON form of an error. */
export function replyJson(reply: Reply, encoding: TextEncoding): string {
  if (reply instanceof ErrorReply) return valueJson(reply, encoding);
  // Upstash's clients expect the status OK unencoded, but only as a whole result.
  return `{"result":${reply === 'OK' ? '"OK"' : valueJson(reply, encoding)}}`;
}

function valueJson(reply: Reply, encoding: TextEncoding): string {
  if (typeof reply === 'number' || typeof reply === 'bigint') return String(reply);
  if (typeof reply === 'string') return JSON.stringify(Buffer.from(reply, 'latin1').toString(encoding));
  if (reply instanceof Uint8Array) {
    return JSON.stringify(Buffer.from(reply.buffer, reply.byteOffset, reply.length).toString(encoding));
  }
  if (reply instanceof ErrorReply) return JSON.stringify(jsonErrorBodyOf(reply));
  return Array.isArray(reply) ? `[${reply.map((item: Reply) => valueJson(item, encoding)).join(',')}]` : 'null';
}
