/**
 * Checks each transcript in `docs/internals/transcripts.md` against a simulated run. `TORC_WRITE_PAGES=1` regenerates
 * them. Review the diff like code, and check that the surrounding text is still correct.
 */
import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { gossipLines, messageLines } from './message-text.ts';
import { RecordedRing } from './recorded-ring.ts';

const PAGE = new URL('../../../../docs/internals/transcripts.md', import.meta.url);

/** Defines a test that compares a run with the first `text` code block under `heading` on the page. */
function transcript(heading: string, run: (ring: RecordedRing) => Promise<void>, nodes = 3): void {
  test(`the transcript "${heading}" matches a simulated run`, async () => {
    const ring = await new RecordedRing(nodes).start();
    await run(ring);
    const block = new RegExp(`(\n## ${heading}\n.*?\`{3}text\n)(.*?)(?=\n\`{3})`, 's');
    if (process.env['TORC_WRITE_PAGES'] === '1') {
      const page = readFileSync(PAGE, 'utf8').replace(block, (_, before: string) => before + ring.transcript);
      writeFileSync(PAGE, page);
    }
    assert.equal(ring.transcript, block.exec(readFileSync(PAGE, 'utf8'))?.[2]);
  });
}

transcript('SET', async (ring) => {
  await ring.show('The client asks the leader.', async () =>
    assert.equal(await ring.connect('n1')('SET colour red'), 'OK'),
  );
  await ring.show('No further write comes, so the commit is announced by itself.', () => ring.world.pass(200));
});

transcript('GET', async (ring) => {
  const ask = ring.connect('n1');
  const get = async (): Promise<void> => assert.equal(await ask('GET colour'), 'red');
  await ask('SET colour red');
  await ring.world.pass(1000);
  await ring.show('The ring was idle, and the lease has run out.', get);
  await ring.show('Now the lease runs.', get);
  await ask('TORC.LEVEL READ strict');
  await ring.show('After TORC.LEVEL READ strict, no lease is trusted.', get);
});

transcript('INCR', async (ring) => {
  const ask = ring.connect('n3');
  await ask('SET visits 41');
  await ring.world.pass(200);
  await ring.show('The client asks a follower.', async () => assert.equal(await ask('INCR visits'), '42'));
});

transcript('A transaction', async (ring) => {
  const ask = ring.connect('n1');
  await ask('SET {bank}ann 100');
  await ring.world.pass(200);
  await ring.show('Ann has 100, and gives 30 to Bob.', async () => {
    for (const command of ['MULTI', 'DECRBY {bank}ann 30', 'INCRBY {bank}bob 30']) await ask(command);
    assert.equal(await ask('EXEC'), '[70, 30]');
  });
});

transcript('A failover', async (ring) => {
  const ask = ring.connect('n3');
  await ask('SET visits 41');
  await ring.world.pass(200);
  ring.killAfter(2.4, 'n1');
  await ring.show('The leader dies between its append and its reply.', async () =>
    assert.equal(await ask('INCR visits'), '42'),
  );
  assert.equal(await ask('GET visits'), '42');
});

transcript('A hint is handed over', async (ring) => {
  const ask = ring.connect('n3');
  await ask('TORC.LEVEL WRITE sloppy');
  const cut = ring.world.network.isolate(['n3'], 'refuse');
  ring.world.network.reset(['n3']);
  await ring.world.pass(100);
  await ring.show('n3 is cut off from the others.', async () => assert.equal(await ask('SET colour blue'), 'OK'));
  assert.equal(await ring.connect('n1')('EXISTS colour'), '0');
  await ring.world.pass(200);
  cut.heal();
  await ring.show('The network is whole again.', () => ring.world.pass(3000));
  assert.equal(await ring.connect('n1')('GET colour'), 'blue');
});

transcript(
  'n4 writes for n2 and hands back',
  async (ring) => {
    const ask = ring.connect('n1');
    await ask('TORC.LEVEL WRITE sloppy');
    for (const name of ['n2', 'n3'] as const) ring.killAfter(0, name);
    await ring.world.pass(2000);
    const said = new Set<string>();
    const isNew = (line: string): boolean => !said.has(line) && said.add(line).size > 0;
    ring.describeBy((bytes, from, to) =>
      messageLines(bytes).filter((line) => /hint|colour|fetched/.test(line) && isNew(`${from} ${to} ${line}`)),
    );
    await ring.show('n2 and n3 are down. n1 finds no majority, and n4 stands in.', async () =>
      assert.equal(await ask('SET colour blue'), 'OK'),
    );
    ring.killAfter(100, 'n1');
    await ring.show('Now only n4 has the write.', () => ring.world.pass(200));
    await ring.show('n2 and n3 start again and elect a leader. n4 hands the hint over.', async () => {
      for (const name of ['n2', 'n3'] as const) await ring.startNode(name);
      await ring.world.pass(3000);
    });
    assert.equal(await ring.connect('n2')('GET colour'), 'blue');
  },
  4,
);

transcript('Gossip marks n2 down', async (ring) => {
  const said = new Set<string>();
  // Each node repeats its gossip four times a second. Show only the first occurrence of each line.
  const isNew = (line: string): boolean => !said.has(line) && said.add(line).size > 0;
  ring.describeBy((bytes, from, to) =>
    gossipLines(bytes, 2).filter((line) => isNew(`${from} ${to} ${line.replace(/heartbeat \d+/, '')}`)),
  );
  await ring.show('All is well.', () => ring.world.pass(250));
  await ring.show('The heartbeat counter of n2 stops.', () => {
    ring.stall('n2', 5000);
    return ring.world.pass(4990);
  });
  await ring.show('n2 goes on, reads that it is accused, and denies it.', () => ring.world.pass(1000));
});

transcript('A replica returns soon', (ring) => absence(ring, 0, 'n3 starts again. It has missed one write.'));

transcript('A replica returns after a long absence', (ring) =>
  absence(ring, 700, 'n3 starts again. It has missed 700 writes of 1 kB, all to one key of 702.'),
);

transcript('A replica is compared', (ring) =>
  absence(ring, 700, 'n3 starts again. It has missed the same writes, and the other two have restarted since.', true),
);

async function absence(ring: RecordedRing, many: number, comment: string, othersRestart = false): Promise<void> {
  const ask = ring.connect('n1');
  await ask('SET shape round');
  for (let n = 0; n < many; n += 1) await ask(`SET key:${n} ${hash('sha512', String(n))}`);
  await ring.world.pass(many > 0 ? 4000 : 200);
  ring.killAfter(0, 'n3');
  await ring.world.pass(200);
  for (let n = 1; n < many; n += 1) await ask(`SET colour ${'v'.repeat(1000)}`);
  await ask('SET colour green');
  await ring.world.pass(200);
  if (othersRestart) await restartWithoutLogs(ring);
  await ring.show(comment, () => ring.startNode('n3').then(() => ring.world.pass(3000)));
  ring.world.network.isolate(['n3']);
  const askOwnCopy = ring.connect('n3');
  await askOwnCopy('READONLY');
  assert.equal(await askOwnCopy('GET colour'), 'green');
}

async function restartWithoutLogs(ring: RecordedRing): Promise<void> {
  const names = ['n1', 'n2'] as const;
  for (const name of names) await ring.world.settle(ring.node(name).node.flush());
  for (const name of names) ring.killAfter(0, name);
  await ring.world.pass(1);
  for (const name of names) await ring.startNode(name);
  await ring.world.pass(3000);
}
