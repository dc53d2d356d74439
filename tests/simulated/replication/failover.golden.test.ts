/**
 * An election, a write and a failover, message by message. `TORC_WRITE_PAGES=1` regenerates the transcript; review its
 * diff like code.
 */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { Transcript } from './transcript.ts';

const FILE = new URL('failover.golden.txt', import.meta.url);

test('an election, a write and a failover exchange exactly the messages of the golden transcript', () => {
  const ring = new Transcript();
  ring.say('Three replicas start. None votes before a lease has passed: it may have given one before it started.');
  ring.pass(130);
  ring.say('A write: the append leaves while the disk of the leader is still busy, and two disks of three are enough.');
  ring.run(0, 'a', { kind: 'write', value: '1' });
  ring.pass(20);
  ring.say('The leader dies with a write that has left it, and that nobody has answered.');
  ring.run(0, 'a', { kind: 'write', value: '2' });
  ring.kill(0);
  ring.pass(230);
  ring.say('The next leader has it, and says so when a majority has it, too.');
  ring.run(1, 'a', { kind: 'read' });
  ring.pass(20);
  const transcript = `${ring.lines.join('\n').trim()}\n`;
  if (process.env['TORC_WRITE_PAGES'] === '1') writeFileSync(FILE, transcript);
  assert.equal(transcript, readFileSync(FILE, 'utf8'));
  assert.equal(ring.nodes[1]?.store.versionOf(0, 'a')?.[0], '2');
});
