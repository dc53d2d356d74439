/** A rolling upgrade from the last release. After a release, its predecessor moves to `full-stop.nightly.test.ts`. */
import { FEW_PARTITIONS } from '@torc/testkit/processes/torc-ring';
import { testRollingUpgrade } from './rolling-upgrade.ts';

testRollingUpgrade({
  name: '0.6',
  commit: 'c59b188f',
  // The load then has a database in each layout.
  flags: ['--unsharded', '1-15', ...FEW_PARTITIONS],
});
