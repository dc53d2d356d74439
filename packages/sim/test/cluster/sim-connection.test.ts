/** Tests the simulator's client connection against a fake server that sends scripted bytes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { asciiBytes } from '@torc/base/bytes';
import { NO_OP_PROBE } from '@torc/base/ports/probe';
import { SCRIPT_BUSY_ERROR } from '@torc/commands/locked-keys';
import { SimClock } from '../../src/clock.ts';
import type { SimRequest } from '../../src/cluster/requests.ts';
import { SimConnection, type ConnectionOptions } from '../../src/cluster/sim-connection.ts';
import { Scheduler } from '../../src/scheduler.ts';

/** The replies to SELECT and TORC.LEVEL. */
const SETUP = '+OK\r\n*1\r\n$4\r\nread\r\n';
const SET: SimRequest = { kind: 'write', db: 0, key: 'k', value: 'v', level: 'strict', isPlain: true };

async function exchange(request: SimRequest, replies: string, { dies = false, isSlow = false } = {}) {
  const clock = new SimClock(new Scheduler());
  const violations: string[] = [];
  const server: ConnectionOptions['server'] = {
    accept: () => {},
    deliver(socket) {
      socket.write(asciiBytes(SETUP + replies));
      if (dies) socket.destroy();
    },
  };
  const reportViolation = (what: string): void => void violations.push(what);
  const options = { server, clock, slack: undefined, probe: NO_OP_PROBE, isCpuSlow: () => isSlow, reportViolation };
  const connection = new SimConnection(options);
  return { ...(await clock.scheduler.settle(connection.ask(request))), violations: violations.join() };
}

test('an extra reply, a reply of the wrong type and a missing reply are reported as violations', async () => {
  assert.equal((await exchange(SET, '+OK\r\n')).violations, '');
  assert.match((await exchange(SET, '+OK\r\n+OK\r\n')).violations, /\[no command\] got the reply 'OK'/);
  assert.match((await exchange(SET, ':1\r\n')).violations, /\[SET k v\] got the reply 1/);
  assert.match((await exchange(SET, '-ERR syntax error\r\n')).violations, /syntax error/);
  assert.match((await exchange(SET, '')).violations, /\[SET k v\] got no reply/);
});

test('a missing reply from a crashed node is not a violation', async () => {
  assert.deepEqual(await exchange(SET, '', { dies: true }), { outcome: 'silent', values: [], violations: '' });
});

test('the simulated client records a write as unknown after -UNKNOWN, and as rejected after -TIMEOUT', async () => {
  assert.equal((await exchange(SET, '-UNKNOWN no answer came\r\n')).outcome, 'unknown');
  assert.equal((await exchange(SET, '-TIMEOUT it was not begun\r\n')).outcome, 'rejected');
});

test('-BUSY is a rejection on a slow CPU, and a violation otherwise', async () => {
  const busy = `-${SCRIPT_BUSY_ERROR}\r\n`;
  assert.equal((await exchange(SET, busy, { isSlow: true })).outcome, 'rejected');
  assert.match((await exchange(SET, busy)).violations, /BUSY/);
});

test('the simulated client does not assume that a successful SET at sloppy went through the leader', async () => {
  assert.equal((await exchange(SET, '+OK\r\n')).isLeaderless, false);
  assert.equal((await exchange({ ...SET, level: 'sloppy' }, '+OK\r\n')).isLeaderless, undefined);
});

test('the simulated client flags an EXEC as non-atomic if its two reads differ or only one write fails', async () => {
  const read: SimRequest = { ...SET, kind: 'read', twin: '{k}twin', form: 'multi' };
  const queued = '+OK\r\n+QUEUED\r\n+QUEUED\r\n';
  assert.deepEqual((await exchange(read, `${queued}*2\r\n$1\r\na\r\n$1\r\na\r\n`)).values, ['a']);
  assert.deepEqual((await exchange(read, `${queued}*2\r\n$1\r\na\r\n$1\r\nb\r\n`)).values, ['torn(a,b)']);
  const { violations } = await exchange({ ...read, kind: 'write' }, `${queued}*2\r\n+OK\r\n-DISKFULL no room\r\n`);
  assert.match(violations, /\[EXEC\] got the reply/);
});
