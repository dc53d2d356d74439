/**
 * Reads the beginning of a peer connection: the first few bytes, and the text lines of the handshake or of a request.
 * The two sides take turns sending one line each, so a peer must send nothing after a line until it has received a
 * response.
 */
import type { Socket } from 'node:net';

export const MAX_HANDSHAKE_LINE_BYTES = 512;
/** With the method `password`, a node sends a proof of 64 digits for each of at most this many keys. */
export const MAX_PASSWORD_KEYS = 64;
export const MAX_PASSWORD_PROOF_BYTES: number = MAX_HANDSHAKE_LINE_BYTES + MAX_PASSWORD_KEYS * 65;
export const MAX_REQUEST_BYTES: number = 2 * 1024;
/** Maximum size of a reply line. It must fit the longest reply, which is a topology in base64. */
export const MAX_REPLY_BYTES: number = 12 * 1024 * 1024;

const LINE_FEED = 10;

/** Reads until `isEnough` is true, and returns all bytes read. Returns `undefined` if the connection closes first. */
export function readUntil(
  socket: Socket,
  isEnough: (bytes: Buffer) => boolean,
  head: Buffer = Buffer.alloc(0),
): Promise<Buffer | undefined> {
  if (isEnough(head)) return Promise.resolve(head);
  if (socket.destroyed || socket.readableEnded) return Promise.resolve(undefined);
  return new Promise((resolve) => {
    let bytes = head;
    const settle = (result: Buffer | undefined): void => {
      socket.pause().off('data', received).off('end', ended).off('close', ended);
      resolve(result);
    };
    const ended = (): void => settle(undefined);
    const received = (chunk: Buffer): void => {
      bytes = Buffer.concat([bytes, chunk]);
      if (isEnough(bytes)) settle(bytes);
    };
    socket.on('data', received).on('end', ended).on('close', ended).resume();
  });
}

/** Returns a line without its line feed, or `undefined` if the connection closed or sent too much. */
export async function readLine(socket: Socket, maxBytes: number, head?: Buffer): Promise<string | undefined> {
  const bytes = await readUntil(socket, (read) => read.length > maxBytes || read.includes(LINE_FEED), head);
  if (bytes === undefined || bytes.length > maxBytes || bytes.indexOf(LINE_FEED) !== bytes.length - 1) return undefined;
  return bytes.toString('utf8', 0, bytes.length - 1);
}
