/** The order of precedence of consistency levels, observed on the minority side of a network partition. */
import { test } from 'node:test';
import { expectReplies, FAILOVER_MS, startRing } from './default-levels.ts';

test('the order of precedence of levels is call, connection, database, node', async () => {
  const ring = await startRing({ levels: { read: 'one', write: 'one' } }, '1 READ strict WRITE strict');
  const [majority, minority] = [ring.pipeline('n1'), ring.pipeline('n3')];
  await expectReplies(majority, ['SELECT 1; SET lock held NX', 'OK'], ['WAIT 2 1000', '2']);
  const cut = ring.cutOff('n3');
  await ring.world.pass(FAILOVER_MS);
  await expectReplies(
    minority,
    ['SET page cached; GET page', 'cached'],
    ['SELECT 1; GET lock', 'UNAVAILABLE'],
    ['TORC.LEVEL READ one; GET lock', 'held'],
    ['DEL lock', 'UNAVAILABLE'],
    ['TORC.GET lock LEVEL strict', 'UNAVAILABLE'],
    ['TORC.LEVEL READ default; GET lock', 'UNAVAILABLE'],
    ['TORC.LEVEL WRITE one; RESET; SELECT 1; DEL lock', 'UNAVAILABLE'],
  );
  cut.heal();
  await ring.world.pass(FAILOVER_MS);
  await expectReplies(majority, ['GET lock', 'held'], ['SELECT 0; GET page', 'cached']);
});
