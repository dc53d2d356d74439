/** Rolling upgrades from the releases before the last one. */
import { FEW_PARTITIONS } from '@torc/testkit/processes/torc-ring';
import { testRollingUpgrade } from './rolling-upgrade.ts';

const RELEASES = [
  { name: '0.1', commit: '1dd33f72', hasOnlyStrings: true, flags: FEW_PARTITIONS },
  { name: '0.2', commit: 'd78ca06f', hasOnlyStrings: false, flags: FEW_PARTITIONS },
  // Rings start unsharded since 0.3.
  { name: '0.3', commit: '968d9d48', hasOnlyStrings: false, flags: ['--unsharded', 'none'] },
];

for (const release of RELEASES) testRollingUpgrade({ ...release, hasCommandsAcrossSlots: false });

testRollingUpgrade({
  name: '0.4',
  commit: '18f3fe69',
  hasOnlyStrings: false,
  hasCommandsAcrossSlots: true,
  flags: ['--unsharded', '1-15', ...FEW_PARTITIONS],
});
