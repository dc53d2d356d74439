/** Tests the timers that must notice a client's progress within one large write. */
import assert from 'node:assert/strict';
import { EventEmitter } from 'node:events';
import { test } from 'node:test';
import type { Clock } from '@torc/base/ports/clock';
import type { ClientSocket } from '../../src/net/client-socket.ts';
import { lingeringClose } from '../../src/resp/connection/lingering-close.ts';
import { ClientReadStallDetector } from '../../src/resp/connection/stall-detector.ts';

const REPLY_BYTES = 16_000_000;

const clock = { setTimer: (delayMs: number, callback: () => void) => setTimeout(callback, delayMs) };

for (const [name, watch] of Object.entries<(socket: ClientSocket) => void>({
  'a closing connection': lingeringClose,
  'a connection with a full input buffer'(socket) {
    const host = { clock: clock as unknown as Clock, stalled: () => void socket.destroy() };
    new ClientReadStallDetector(host, { socket, output: { unsentBytes: REPLY_BYTES } }).begin();
  },
})) {
  test(`${name} is destroyed only when its client stops reading`, (t) => {
    t.mock.timers.enable({ apis: ['setTimeout'] });
    const [handle, destroy] = [{ writeQueueSize: REPLY_BYTES }, t.mock.fn()];
    const socket = Object.assign(new EventEmitter(), { _handle: handle, writableLength: REPLY_BYTES, destroy });
    watch(Object.assign(socket, { end: () => {} }) as unknown as ClientSocket);
    for (let n = 0; n < 10; n += 1) {
      handle.writeQueueSize -= 1_000_000;
      t.mock.timers.tick(10_000);
    }
    assert.equal(destroy.mock.callCount(), 0);
    for (let n = 0; n < 6; n += 1) t.mock.timers.tick(10_000);
    assert.equal(destroy.mock.callCount(), 1);
  });
}
