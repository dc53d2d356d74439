/** The two forms of a line: for machines, and for a person. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nodeLogger, type LogFormat } from '../../src/log/logger.ts';
import { NodeLog } from '../../src/log/node-log.ts';

function lineAs(format: LogFormat): string {
  let written = '';
  const logger = nodeLogger('info', format, { write: (line) => void (written += line) });
  new NodeLog(logger.child({ node: 'n1' })).emit('peer-lost', { peer: 'n2' });
  return written;
}

test('json: one object a line, time in UTC, level by name', () => {
  const { time, msg, ...rest } = JSON.parse(lineAs('json')) as Record<string, string>;
  assert.match(time ?? '', /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z$/);
  assert.match(msg ?? '', /^this node does not reach a member/);
  assert.deepEqual(rest, { level: 'warn', node: 'n1', event: 'peer-lost', peer: 'n2' });
});

test('pretty: the same for a person, on one line', () => {
  assert.match(
    lineAs('pretty'),
    /^\d\d:\d\d:\d\d\.\d{3} warn {2}peer-lost: this node does not reach a member: .* node="n1" peer="n2"\n$/,
  );
});
