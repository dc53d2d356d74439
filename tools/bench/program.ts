/** The command line of `npm run bench`, with one subcommand for each benchmark. */
import type { Command } from 'commander';
import { createProgram } from '../cli/command-line.ts';
import { benchBulk } from './bulk/bulk.ts';
import { BULK_COMMAND } from './bulk/options.ts';
import { benchBurst } from './burst/burst.ts';
import { BURST_COMMAND } from './burst/options.ts';
import { benchCache } from './cache/cache.ts';
import { CACHE_COMMAND } from './cache/options.ts';
import { benchCommands } from './commands/commands.ts';
import { COMMANDS_COMMAND } from './commands/options.ts';
import { benchCrossSlot } from './cross-slot/cross-slot.ts';
import { CROSS_SLOT_COMMAND } from './cross-slot/options.ts';
import { benchEngine } from './engine/engine.ts';
import { ENGINE_COMMAND } from './engine/options.ts';
import { benchFailover } from './failover/failover.ts';
import { FAILOVER_COMMAND } from './failover/options.ts';
import { benchFeed } from './feed/feed.ts';
import { FEED_COMMAND } from './feed/options.ts';
import { benchFollow } from './follow/follow.ts';
import { FOLLOW_COMMAND } from './follow/options.ts';
import { benchImport } from './import/import.ts';
import { IMPORT_COMMAND } from './import/options.ts';
import { benchInterfaces } from './interfaces/interfaces.ts';
import { INTERFACES_COMMAND } from './interfaces/options.ts';
import { benchLatency } from './latency/latency.ts';
import { LATENCY_COMMAND } from './latency/options.ts';
import { benchLevels } from './levels/levels.ts';
import { LEVELS_COMMAND } from './levels/options.ts';
import { benchLibrary } from './library/library.ts';
import { LIBRARY_COMMAND } from './library/options.ts';
import { OVERLOAD_COMMAND } from './overload/options.ts';
import { benchOverload } from './overload/overload.ts';
import { PATH_COMMAND } from './path/options.ts';
import { benchPath } from './path/path.ts';
import { benchProfile } from './profile/profile.ts';
import { PROFILE_COMMAND } from './profile/options.ts';
import { benchPubSub } from './pubsub/pubsub.ts';
import { PUBSUB_COMMAND } from './pubsub/options.ts';
import { benchQueue } from './queue/queue.ts';
import { QUEUE_COMMAND } from './queue/options.ts';
import { RANGES_COMMAND } from './ranges/options.ts';
import { benchRanges } from './ranges/ranges.ts';
import { benchRecovery } from './recovery/recovery.ts';
import { RECOVERY_COMMAND } from './recovery/options.ts';
import { SCALE_COMMAND } from './scale/options.ts';
import { benchScale } from './scale/scale.ts';
import { benchScript } from './script/script.ts';
import { SCRIPT_COMMAND } from './script/options.ts';
import { SEARCH_COMMAND } from './search/options.ts';
import { benchSearch } from './search/search.ts';
import { SIZE_COMMAND } from './size/options.ts';
import { benchSize } from './size/size.ts';
import { CLUSTER_COMMAND, RESP_COMMAND } from './throughput/options.ts';
import { benchThroughput } from './throughput/throughput.ts';

export function benchProgram(): Command {
  const program = createProgram('npm run bench --', 'Compares Torc with the alternatives that a user might choose.');
  const benchmarks = [
    RESP_COMMAND.create(benchThroughput),
    CLUSTER_COMMAND.create(benchThroughput),
    SCALE_COMMAND.create(benchScale),
    LATENCY_COMMAND.create(benchLatency),
    LEVELS_COMMAND.create(benchLevels),
    PUBSUB_COMMAND.create(benchPubSub),
    SCRIPT_COMMAND.create(benchScript),
    COMMANDS_COMMAND.create(benchCommands),
    QUEUE_COMMAND.create(benchQueue),
    LIBRARY_COMMAND.create(benchLibrary),
    INTERFACES_COMMAND.create(benchInterfaces),
    CROSS_SLOT_COMMAND.create(benchCrossSlot),
    BULK_COMMAND.create(benchBulk),
    BURST_COMMAND.create(benchBurst),
    CACHE_COMMAND.create(benchCache),
    IMPORT_COMMAND.create(benchImport),
    PROFILE_COMMAND.create(benchProfile),
    PATH_COMMAND.create(benchPath),
    ENGINE_COMMAND.create(benchEngine),
    SIZE_COMMAND.create(benchSize),
    SEARCH_COMMAND.create(benchSearch),
    RANGES_COMMAND.create(benchRanges),
    FEED_COMMAND.create(benchFeed),
    FOLLOW_COMMAND.create(benchFollow),
    FAILOVER_COMMAND.create(benchFailover),
    OVERLOAD_COMMAND.create(benchOverload),
    RECOVERY_COMMAND.create(benchRecovery),
  ];
  for (const benchmark of benchmarks) program.addCommand(benchmark);
  return program;
}
