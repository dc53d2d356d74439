/** Sends raw bytes on one connection and collects the response, for tests of the wire protocol. */
import { connect } from 'node:net';

const limitMs = 15_000;

export interface RawExchangeResult {
  /** Everything that the server sent before it closed, as Latin-1. */
  readonly answer: string;
  /** How the connection ended: closed cleanly by the server, reset, or still open at the deadline. */
  readonly ended: 'closed' | 'reset' | 'open';
}

/**
 * Sends bytes, and collects the response until the server closes the connection. With `halfClose`, the client's side is
 * closed right after the last byte, as with `printf ... | nc`.
 */
export function exchangeRawBytes(
  port: number,
  bytes: string | Uint8Array,
  options: { halfClose?: boolean; limitMs?: number } = {},
): Promise<RawExchangeResult> {
  return new Promise((resolve) => {
    const socket = connect({ host: '127.0.0.1', port, allowHalfOpen: true });
    let answer = '';
    let ended: RawExchangeResult['ended'] = 'closed';
    const timer = setTimeout(() => {
      ended = 'open';
      socket.destroy();
    }, options.limitMs ?? limitMs);
    socket.on('connect', () => {
      if (options.halfClose === true) socket.end(bytes);
      else socket.write(bytes);
    });
    socket.on('data', (chunk: Buffer) => (answer += chunk.toString('latin1')));
    socket.on('end', () => socket.end());
    socket.on('error', () => {
      ended = 'reset';
      socket.destroy();
    });
    socket.on('close', () => {
      clearTimeout(timer);
      resolve({ answer, ended });
    });
  });
}
