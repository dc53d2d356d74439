/** Tests the client's end of a connection on a scripted socket: the setup, and each way to end. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { asciiBytes, latin1Text } from '@torc/base/bytes';
import { ClientConnection, type ClientSocketEvents } from '../../src/resp/client-connection.ts';

/** Opens a connection, delivers the chunks, and closes the socket. The reply `stop` makes the owner close it. */
function eventsOf(setup: readonly string[], ...chunks: readonly string[]): string[] {
  const log: string[] = [];
  let socket!: ClientSocketEvents;
  const connection: ClientConnection = new ClientConnection(
    (events) => {
      socket = events;
      return { write: (bytes) => log.push(`write ${latin1Text(bytes)}`), destroy: () => log.push('destroy') };
    },
    setup.map((request) => asciiBytes(request)),
    {
      ready: () => log.push('ready'),
      reply: (reply) => (reply === 'stop' ? connection.close('done') : log.push(JSON.stringify(reply))),
      ended: ({ kind, why }) => log.push(`${kind}: ${why}`),
    },
  );
  socket.opened();
  for (const chunk of chunks) socket.data(asciiBytes(chunk));
  socket.closed('reset');
  return log;
}

it('a connection is ready after its last setup reply, and hides setup replies and push messages', () => {
  const events = eventsOf(['A', 'B'], '+OK\r\n>0\r\n+O', 'K\r\n:1\r\n>0\r\n:2\r\n');
  assert.deepEqual(events, ['write AB', 'ready', '1', '2', 'closed: reset']);
  assert.deepEqual(eventsOf(['A', 'B'], '+OK\r\n'), ['write AB', 'closed: reset']);
});

it('a failed setup request ends the connection before it is ready', () => {
  assert.deepEqual(eventsOf(['A', 'B'], '-ERR no\r\n+OK\r\n', '+OK\r\n'), ['write AB', 'refused: ERR no', 'destroy']);
});

it('malformed input ends the connection, after the replies that precede it', () => {
  assert.deepEqual(eventsOf([], ':1\r\n?\r\n'), ['ready', '1', 'malformed: not RESP: unknown reply type', 'destroy']);
});

it('no event follows a close by the owner', () => {
  assert.deepEqual(eventsOf([], '+stop\r\n:1\r\n', ':2\r\n'), ['ready', 'closed: done', 'destroy']);
});
