/** Searches on stressed rings, while documents change, members crash and the layout alternates. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type PlainReply, SimRing, SMALL_SHARDED } from '@torc/testkit/sim-ring';

const STABLE = Array.from({ length: 150 }, (_, n) => `d:stable${n}`);
const ROUNDS = 24;

/** These change only other documents than the stable ones, partly across slots. */
function churn({ random }: SimRing): string {
  const [a, b] = [random.below(40), random.below(40)].map((n) => `d:busy${n}`);
  return random.pick([
    `HSET ${a} state on`,
    `HSET ${a} state off`,
    `HPEXPIRE ${a} 3 FIELDS 1 state`,
    `SET ${a} string PX 5`,
    `RENAME ${a} ${b}`,
    `MULTI\r\nHSET ${a} state on\r\nDEL ${b}\r\nEXEC`,
  ]);
}

function assertPromises([count, ...hits]: PlainReply[]): void {
  const names = hits.filter((_, at) => at % 2 === 0);
  assert.equal(count, names.length);
  assert.equal(new Set(names).size, names.length, 'a document was returned twice');
  for (const name of STABLE) assert.ok(names.includes(name), `${name} is missing`);
  for (const content of hits.filter((_, at) => at % 2 === 1)) assert.deepEqual(content, ['state', 'on']);
}

for (const seed of [1, 2, 3, 4]) {
  test(`a search keeps its promises, or fails: seed ${seed}`, async () => {
    const keyIndex = seed % 2 === 0 ? 'none' : 'auto';
    const ring = await SimRing.start({ ...SMALL_SHARDED, partitionBits: 2, seed, engine: { keyIndex } });
    const { random, world } = ring;
    const writes = STABLE.map((name) => `HSET ${name} state on padding ${'x'.repeat(random.below(3000))}`);
    const setUp = ring.pipeline('n1');
    assert.deepEqual(await setUp('FT.CREATE i PREFIX 1 d: SCHEMA state TAG'), ['OK']);
    // The tiny memtables fill faster than they are flushed.
    for (const write of writes) while (String(await setUp(write)).startsWith('-OOM')) await world.pass(50);
    let answeredCount = 0;
    for (let round = 0; round < ROUNDS; round += 1) {
      const victim = ring.sim(random.pick(['n2', 'n3']));
      const writer = ring.sim('n1').connectRaw();
      const send = (command: string): void => writer.send(Buffer.from(`${command}\r\n`));
      const events = Array.from({ length: 60 }, () => world.sleep(random.below(200)).then(() => send(churn(ring))));
      if (round % 3 === 1) events.push(world.sleep(random.below(100)).then(() => victim.crash('process')));
      if (round % 6 === 2) send(`TORC.DB LAYOUT 0 ${round % 12 === 2 ? 'unsharded' : 'sharded'}`);
      const ask = ring.pipeline('n1');
      for (let searches = 0; searches < 4; searches += 1) {
        const [reply] = await ask('FT.SEARCH i @state:{on} LIMIT 0 1000 RETURN 1 state');
        if (Array.isArray(reply)) assertPromises(reply);
        else assert.match(String(reply), /^-(UNAVAILABLE|TIMEOUT)/);
        answeredCount += Number(Array.isArray(reply));
      }
      await world.settle(Promise.all(events));
      writer.close();
      if (victim.member === undefined) await ring.startNode(victim.id);
      await world.pass(300);
    }
    assert.ok(answeredCount > 3 * ROUNDS, `only ${answeredCount} searches were answered`);
  });
}
