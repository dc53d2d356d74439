/** Accessors for RESP2 replies. A reply of an unexpected type is treated as empty. */
import type { Reply } from '@torc/wire/resp/reply';

export function itemsOf(reply: Reply | undefined): readonly Reply[] {
  return Array.isArray(reply) ? (reply as readonly Reply[]) : [];
}

/** Looks a name up in a map, which RESP2 sends as a flat array. */
export function propertyOf(reply: Reply | undefined, name: string): Reply | undefined {
  const items = itemsOf(reply);
  return items.find((_, at) => at % 2 === 1 && textOfReply(items[at - 1]) === name);
}

export function textOfReply(reply: Reply | undefined): string {
  return reply instanceof Uint8Array ? Buffer.from(reply).toString('latin1') : typeof reply === 'string' ? reply : '';
}

/** Returns a field of the reply to INFO. */
export function infoField(info: Reply, name: string): string | undefined {
  return new RegExp(`^${name}:(.*?)\r?$`, 'm').exec(textOfReply(info))?.[1];
}

/** Returns a command's name, option or number, in upper case. */
export function upperCaseArgument(arg: Uint8Array | string | undefined): string {
  if (typeof arg === 'string') return arg.toUpperCase();
  return String.fromCharCode(...(arg?.subarray(0, 64) ?? [])).toUpperCase();
}
