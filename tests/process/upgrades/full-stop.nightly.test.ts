/** Rings of the releases that are no longer accepted as peers are upgraded with all nodes stopped. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { replyToText } from '@torc/testkit/clients/reply-reader';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { installEarlierRelease } from '@torc/testkit/processes/release';
import type { TorcProcess } from '@torc/testkit/processes/torc-process';
import { FEW_PARTITIONS, TorcRing } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';
import { RELEASE_COMMITS } from './stored-contents.ts';

const KEYS = Array.from({ length: 50 }, (_, n) => `key${n}`);

/** Repeats the command if an election got in the way. */
function ask({ port }: TorcProcess, ...command: string[]): Promise<string> {
  return until(`the node on port ${port} answers ${command[0]}`, 60_000, async () => {
    using client = await RawRespClient.connect(port);
    const text = replyToText(await client.command(...command));
    return /^(UNAVAILABLE|UNKNOWN|TIMEOUT|NOQUORUM) /.test(text) ? undefined : text;
  });
}

for (const name of ['0.0', '0.1', '0.2', '0.3', '0.4', '0.5']) {
  const { checkout, missing } = installEarlierRelease(RELEASE_COMMITS[name] as string);

  test(`a ring of release ${name} opens after a full stop, also with writes that one member has missed`, {
    skip: skipUnlessTorc || missing,
    timeout: 300_000,
  }, async () => {
    await using ring = await TorcRing.start({ checkout, flags: name === '0.0' ? [] : FEW_PARTITIONS });
    const [first, third] = [ring.node(1), ring.node(3)];
    const setAll = (value: string): Promise<unknown> => Promise.all(KEYS.map((key) => ask(first, 'SET', key, value)));
    await setAll('old');
    await third.stop();
    await setAll('new');

    await ring.upgradeAfterFullStop();
    for (const node of ring.nodes)
      assert.equal(await ask(node, 'MGET', ...KEYS), `[${KEYS.map(() => 'new').join(', ')}]`);
    assert.equal(await ask(third, 'SADD', '{a}set', 'member'), '1');
    assert.equal(await ask(third, 'RENAME', '{a}set', '{b}set'), 'OK');
    await ring.run('torc converge --wait && torc verify');
  });
}
