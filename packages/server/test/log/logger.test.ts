/** Tests the JSON and human-readable log formats, and the handling of lines that cannot be written. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LogOutput } from '../../src/log/log-output.ts';
import { nodeLogger, type LogFormat } from '../../src/log/logger.ts';
import { NodeLog } from '../../src/log/node-log.ts';

/** A fake file descriptor that accepts `roomBytes` bytes, and then fails with the error `code`. */
class Descriptor {
  readonly output = new LogOutput((bytes) => this.#write(bytes));
  written = '';
  roomBytes = Infinity;
  code = 'ENOSPC';

  #write(bytes: Uint8Array): number {
    if (this.roomBytes === 0) throw Object.assign(new Error(this.code), { code: this.code });
    const taken = bytes.subarray(0, this.roomBytes);
    this.roomBytes -= taken.length;
    this.written += Buffer.from(taken).toString();
    return taken.length;
  }
}

function lineAs(format: LogFormat): string {
  const descriptor = new Descriptor();
  const logger = nodeLogger('info', format, descriptor.output);
  new NodeLog(logger.child({ node: 'n1' })).emit('peer-lost', { peer: 'n2' });
  return descriptor.written;
}

test('the json format has one object per line, with UTC time and the level name', () => {
  const { time, msg, ...rest } = JSON.parse(lineAs('json')) as Record<string, string>;
  assert.match(time ?? '', /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z$/);
  assert.match(msg ?? '', /^peer is unreachable/);
  assert.deepEqual(rest, { level: 'warn', node: 'n1', event: 'peer-lost', peer: 'n2' });
});

test('the pretty format puts the time, level, event and fields on one line', () => {
  assert.match(
    lineAs('pretty'),
    /^\d\d:\d\d:\d\d\.\d{3} warn {2}peer-lost: peer is unreachable: .* node="n1" peer="n2"\n$/,
  );
});

test('after a full disk the torn line is terminated, and an event reports the number of dropped lines', () => {
  const descriptor = Object.assign(new Descriptor(), { roomBytes: 20 });
  const log = new NodeLog(nodeLogger('info', 'json', descriptor.output));
  for (const peer of ['torn', 'dropped', 'dropped']) log.emit('peer-lost', { peer });
  descriptor.roomBytes = Infinity;
  log.emit('peer-lost', { peer: 'whole' });
  const lines = descriptor.written.trimEnd().split('\n');
  const logged = lines.map((line) => JSON.parse(line) as { peer?: string; lines?: number });
  assert.deepEqual(
    logged.map((one) => one.peer ?? one.lines),
    ['torn', 'whole', 2],
  );
  assert.equal(descriptor.output.droppedLines, 2);
});

test('a full pipe does not block: 1 MiB of lines is buffered, and the rest is dropped', (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const descriptor = Object.assign(new Descriptor(), { roomBytes: 0, code: 'EAGAIN' });
  const lines = Array.from({ length: 1030 }, (_, at) => `${String(at).padEnd(1023)}\n`);
  for (const line of lines) descriptor.output.write(line);
  t.mock.timers.tick(100);
  descriptor.roomBytes = Infinity;
  t.mock.timers.tick(100);
  assert.equal(descriptor.written, lines.slice(0, 1024).join(''));
  assert.equal(descriptor.output.droppedLines, 6);
});
