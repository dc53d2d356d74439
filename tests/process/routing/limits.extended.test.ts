/**
 * Tests the limit on the data that one command may change. All of a command's changes are replicated in one append
 * message, so even a short command must not change more than fits in that message.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemberWithClient } from '../../support/member-with-client.ts';

test('a transaction whose changes exceed one replication message is rejected', async () => {
  await using talk = await MemberWithClient.begin();
  await talk.ask('SETRANGE {t}zeros 1048575 x');
  const commands = Array.from({ length: 23 }, (_, n) => `BITOP NOT {t}${n} {t}zeros`);
  const reply = (await talk.ask('MULTI', ...commands, 'EXEC')).at(-1) ?? '';
  assert.match(reply, /^-"EXECABORT .* may change at most \d+ bytes/);
  assert.deepEqual(await talk.ask('EXISTS {t}0 {t}22'), [':"0"']);
  assert.equal((await talk.ask('MULTI', ...commands.slice(0, 21), 'EXEC', 'EXISTS {t}0 {t}20')).at(-1), ':"2"');
});
