/** The server's command table: the data commands, plus the administrative commands that need a server. */
import type { Catalog } from '@torc/commands/acl/catalog';
import { catalogOf } from '@torc/commands/acl/catalog-of';
import { DATA_COMMANDS } from '@torc/commands/data-commands';
import { CommandTable } from '@torc/commands/table/command-table';
import { commandFamily } from '@torc/commands/table/row';
import { client } from './clients/client.ts';
import { HELLO_ROWS } from './clients/hello.ts';
import { cluster, torcSlots } from './cluster/cluster.ts';
import { hotkeys } from './heat/hotkeys.ts';
import { info } from './info/info.ts';
import { latency } from './info/latency.ts';
import { memory } from './info/memory.ts';
import { slowlog } from './info/slowlog.ts';
import { monitor } from './monitor/monitor.ts';
import { SUBSCRIBE_ROWS } from './pubsub/subscribe.ts';
import { torcAutoscale } from './ring/autoscale.ts';
import { torcChange, torcMoves } from './ring/change.ts';
import { torcCompact } from './ring/compact.ts';
import { torcRepair, torcVerify } from './ring/compare.ts';
import { torcDb } from './ring/db.ts';
import { torcDc, torcQuiesce } from './ring/dc.ts';
import { torcHot } from './ring/hot.ts';
import { torcJoin } from './ring/join.ts';
import { torcRecover } from './ring/recover.ts';
import { torcStatus } from './ring/status.ts';
import { torcTopology, torcVoters } from './ring/topology.ts';
import { sentinel } from './sentinel/sentinel.ts';
import { torcBackup } from './server/backup.ts';
import { command } from './server/command.ts';
import { config } from './server/config.ts';
import { debug } from './server/debug.ts';
import { moduleCommand } from './server/module.ts';
import { role } from './server/role.ts';
import { SAVE_ROWS } from './server/save.ts';
import { shutdown } from './server/shutdown.ts';
import { acl } from './users/acl.ts';

export const COMMANDS: CommandTable = new CommandTable([
  ...DATA_COMMANDS,
  ...commandFamily('connection', [client, ...HELLO_ROWS]),
  ...commandFamily('server', [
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
    ...SAVE_ROWS,
    sentinel,
    shutdown,
    slowlog,
  ]),
  ...commandFamily('pubsub', SUBSCRIBE_ROWS),
  ...commandFamily('cluster', [cluster, torcSlots]),
  ...commandFamily('server', [
    torcBackup,
    torcChange,
    torcDc,
    torcQuiesce,
    torcDb,
    torcAutoscale,
    torcHot,
    torcJoin,
    torcMoves,
    torcRecover,
    torcRepair,
    torcVerify,
    torcCompact,
    torcStatus,
    torcTopology,
    torcVoters,
  ]),
]);

const ON_SENTINEL_PORT =
  'auth client hello info ping psubscribe punsubscribe quit reset role sentinel subscribe unsubscribe'.split(' ');

/** The commands of `--sentinel-port`. A client that takes it for a data port fails at once, as with a real Sentinel. */
export const SENTINEL_PORT_COMMANDS: CommandTable = new CommandTable(
  COMMANDS.rows.filter(({ name }) => ON_SENTINEL_PORT.includes(name)),
);

/** The command catalog against which ACL rules are evaluated. */
export const CATALOG: Catalog = catalogOf(COMMANDS);
