/**
 * Tests that replies to forwarded commands are held back while the output buffer is full of replies awaiting a commit.
 */
import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { InProcessMember } from '../../support/in-process-member.ts';

const VALUE_BYTES = 300_000;

test('replies queued behind a large uncommitted reply are sent after the commit', async (t) => {
  const dataDirectory = await mkdtemp(join(tmpdir(), 'torc-test-'));
  t.after(() => rm(dataDirectory, { recursive: true }));
  await using node = await InProcessMember.start({ layout: 'sharded', dataDirectory });
  node.leaders.enableFastPath();
  // Intercept TORC.GET. The reply for the key `late` is delayed until the next key is requested.
  let answerLate: (() => void) | undefined;
  node.leaders.interceptor = ({ body }, ended) => {
    const answer = (): void => ended({ outcome: 'done', disks: 1 });
    answerLate?.();
    answerLate = Buffer.from(body).includes('late') ? answer : undefined;
    if (answerLate === undefined) answer();
  };
  // The whole pipeline has to run in one event-loop turn, before its write is committed.
  t.mock.method(node.server.node.turnBudget, 'mayGoOn', () => true);
  // Start with a few small replies. Until it has seen some, a new connection allows few commands in flight.
  const first = Array.from({ length: 4 }, () => 'TORC.GET first');
  const commands = [...first, 'TORC.GET late', `SETRANGE k ${VALUE_BYTES - 1} v`, 'GET k', 'TORC.GET next', 'PING', ''];
  const lines = (await text(connect(node.port, '127.0.0.1').end(commands.join('\r\n')))).trimEnd().split('\r\n');
  assert.deepEqual(
    lines.slice(first.length).map((line) => /lost|v$/.exec(line)?.[0] ?? line),
    ['lost', `:${VALUE_BYTES}`, `$${VALUE_BYTES}`, 'v', 'lost', '+PONG'],
  );
});
