/**
 * Lists the administrative commands, which need an `AdminCommandServices`. Add the commands of a new source file here.
 */
import type { Command } from '../command.ts';
import { defineCommandGroup } from '../table/row.ts';
import { client } from './clients/client.ts';
import { HELLO_COMMANDS } from './clients/hello.ts';
import { SUBSCRIBE_COMMANDS } from './clients/subscribe.ts';
import { cluster, torcSlots } from './cluster/cluster.ts';
import { hotkeys } from './heat/hotkeys.ts';
import { info } from './info/info.ts';
import { latency } from './info/latency.ts';
import { memory } from './info/memory.ts';
import { slowlog } from './info/slowlog.ts';
import { monitor } from './monitor/monitor.ts';
import { torcAutoscale } from './ring/autoscale.ts';
import { torcCompact } from './ring/compact.ts';
import { torcRepair, torcVerify } from './ring/compare.ts';
import { torcDb } from './ring/db.ts';
import { torcDataCentreCommand, torcQuiesceMemberCommand } from './ring/dc.ts';
import { torcHotSpotsCommand } from './ring/hot.ts';
import { torcReplicaMovesCommand, torcReplicasCommand } from './ring/moves.ts';
import { torcRecover } from './ring/recover.ts';
import { torcTopology, torcVoters } from './ring/topology.ts';
import { sentinel } from './sentinel/sentinel.ts';
import { command } from './server/command.ts';
import { config } from './server/config.ts';
import { debug } from './server/debug.ts';
import { moduleCommand } from './server/module.ts';
import { role } from './server/role.ts';
import { SAVE_COMMANDS } from './server/save.ts';
import { shutdown } from './server/shutdown.ts';
import { acl } from './users/acl.ts';

export const ADMIN_COMMANDS: readonly Command[] = [
  ...defineCommandGroup('connection', [client, ...HELLO_COMMANDS]),
  ...defineCommandGroup('server', [
    acl,
    command,
    config,
    debug,
    hotkeys,
    info,
    latency,
    memory,
    moduleCommand,
    monitor,
    role,
    ...SAVE_COMMANDS,
    sentinel,
    shutdown,
    slowlog,
  ]),
  ...defineCommandGroup('pubsub', SUBSCRIBE_COMMANDS),
  ...defineCommandGroup('cluster', [cluster, torcSlots]),
  ...defineCommandGroup('server', [
    torcDataCentreCommand,
    torcQuiesceMemberCommand,
    torcDb,
    torcAutoscale,
    torcHotSpotsCommand,
    torcReplicaMovesCommand,
    torcReplicasCommand,
    torcRecover,
    torcRepair,
    torcVerify,
    torcCompact,
    torcTopology,
    torcVoters,
  ]),
];
