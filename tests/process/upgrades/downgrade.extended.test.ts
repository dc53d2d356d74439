/** Tests that earlier releases open a directory of this one, until it has held a collection. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { replyToText } from '@torc/testkit/clients/reply-reader';
import { launchCommandFor, skipUnlessTorc } from '@torc/testkit/processes/launch';
import { expectLaunchCommandToFail } from '@torc/testkit/processes/start-failure';
import { installEarlierRelease } from '@torc/testkit/processes/release';
import { TorcProcess } from '@torc/testkit/processes/torc-process';

async function ask({ port }: TorcProcess, ...words: string[]): Promise<string> {
  using client = await RawRespClient.connect(port);
  return replyToText(await client.command(...words));
}

for (const commit of ['ec3adf9', '1dd33f72']) {
  const { checkout, missing } = installEarlierRelease(commit);

  test(`the older release ${commit} opens a directory of strings, but rejects one that contains a hash`, {
    skip: skipUnlessTorc || missing,
  }, async () => {
    await using node = await TorcProcess.start();
    await ask(node, 'SET', 'string', 'value');
    await node.stop();
    await node.restartRelease(checkout);
    assert.equal(await ask(node, 'GET', 'string'), 'value');
    await node.stop();
    await node.upgrade();
    await ask(node, 'HSET', 'hash', 'a', '1');
    await ask(node, 'HSET', 'hash', 'b', '2');
    await node.kill();
    assert.match(
      await expectLaunchCommandToFail(await launchCommandFor(node.folder, [], checkout)),
      /format version 3/,
    );
    await node.restart();
    assert.equal(await ask(node, 'HLEN', 'hash'), '2');
    await node.stop();
    assert.match(
      await expectLaunchCommandToFail(await launchCommandFor(node.folder, ['--salvage'], checkout)),
      /format version 3/,
    );
  });
}
