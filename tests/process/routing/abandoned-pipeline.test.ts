/** Tests that when a leader steps down, each command whose reply was waiting for a commit gets exactly one error. */
import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { InProcessMember } from '../../support/in-process-member.ts';

test('forwarded replies keep their positions when an earlier write fails because its leader steps down', async (t) => {
  const dataDirectory = await mkdtemp(join(tmpdir(), 'torc-test-'));
  t.after(() => rm(dataDirectory, { recursive: true }));
  await using node = await InProcessMember.start({ layout: 'sharded', dataDirectory });
  node.leaders.enableFastPath();
  // Intercept TORC.GET. The key `abandon` simulates the leader stepping down, and the key `late` delays the reply.
  node.leaders.interceptor = ({ body }, ended) => {
    const answer = (): void => ended({ outcome: 'done', disks: 1 });
    if (Buffer.from(body).includes('abandon')) node.server.abandoned(0);
    if (Buffer.from(body).includes('late')) setImmediate(answer);
    else answer();
  };
  // The whole pipeline has to run in one event-loop turn, before its SET is committed.
  t.mock.method(node.server.node.turnBudget, 'mayGoOn', () => true);
  const replies = async (...middle: readonly string[]): Promise<string[]> => {
    // Start with a few small replies. Until it has seen some, a new connection allows few commands in flight.
    const commands = [
      ...Array.from({ length: 4 }, () => 'TORC.GET first'),
      'SET k v',
      ...middle,
      'TORC.GET abandon',
      'PING',
      '',
    ];
    const lines = (await text(connect(node.port, '127.0.0.1').end(commands.join('\r\n')))).trimEnd().split('\r\n');
    return lines.map((line) => /stopped leading|lost|PONG/.exec(line)?.[0] ?? line).slice(4);
  };
  assert.deepEqual(await replies('TORC.GET early'), ['stopped leading', 'stopped leading', 'lost', 'PONG']);
  assert.deepEqual(await replies('TORC.GET late', 'PING'), ['stopped leading', 'lost', 'PONG', 'lost', 'PONG']);
  const parked = await replies('TORC.GET late', 'SET other v', 'GET other');
  assert.deepEqual(parked, ['stopped leading', 'lost', 'stopped leading', 'stopped leading', 'lost', 'PONG']);
});
