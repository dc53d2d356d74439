/** The settings and dependencies of the RESP server. */
import type { ClientScope } from '@torc/commands/admin/clients/client-info';
import type { SentinelMinorityPolicy, SentinelReplicaRole } from '@torc/commands/admin/sentinel/ring-snapshot';
import type { AdvertisedAddress } from '@torc/base/address';
import type { Libraries } from '@torc/commands/scripting/libraries';
import type { ScriptWorkers } from '@torc/commands/scripting/lua/bridge';
import type { ScriptingState } from '@torc/commands/scripting/scripts';
import type { CommandTable } from '@torc/commands/table/command-table';
import type { RespLimits } from '@torc/wire/resp/limits';
import type { ClientAuthenticator } from '@torc/commands/admin/clients/client-authenticator';
import type { Users } from '../acl/users.ts';
import type { ClientEviction } from './connection/client-eviction.ts';
import type { ServerRingAccess } from '../admin/server-ring-access.ts';
import type { DataDirectoryFiles } from '../directory/data-directory-files.ts';
import type { ClientPortOptions } from '../net/client-ports.ts';
import type { Certificates } from '../tls/certificates.ts';

/** The settings that decide which kinds of Redis server a node imitates. */
export interface RedisEmulationOptions {
  /**
   * With false, INFO, HELLO and CLUSTER answer as a Redis server without cluster support does. Omitting it is like
   * true, except that a standalone node rejects CLUSTER INFO.
   */
  readonly clusterEnabled?: boolean | undefined;
  /** The master name that Sentinel clients ask for. Default: `mymaster`. */
  readonly sentinelName?: string | undefined;
  /** The answer to Sentinel clients while the node reaches no majority. Default: `down`. */
  readonly sentinelMinority?: SentinelMinorityPolicy | undefined;
  /** The answer to ROLE while another member is the master for Sentinel clients. Default: `auto`. */
  readonly sentinelReplicaRole?: SentinelReplicaRole | undefined;
  /** The nodes that CLIENT LIST and CLIENT KILL cover. Default: `auto`. */
  readonly clientScope?: ClientScope | undefined;
  /** The availability zone that clients are told. A member also records it as its rack. */
  readonly zone?: string | undefined;
}

export interface RespServerOptions extends ClientPortOptions, RedisEmulationOptions {
  readonly maxConnections: number;
  /** The number of clients that the open file limit currently allows. */
  readonly clientLimit?: () => number;
  readonly limits: RespLimits;
  /** Commands that wait longer than this are rejected. Omitted or 0: no limit. */
  readonly latencyBudgetMs?: number | undefined;
  readonly version: string;
  readonly runId: string;
  readonly machineId?: string | undefined;
  readonly directory: string;
  readonly sync: 'always' | 'everysec';
  readonly debugAllowed: boolean;
  /** Whether clients on other machines need a password. Default: false, for servers that listen only on loopback. */
  readonly isProtectedMode?: boolean;
  /** Omitted if the data is not in the file system. */
  readonly files?: DataDirectoryFiles | undefined;
  readonly onSaveFailed?: (reason: string) => void;
  random(): number;
  shutdown(): void;
  /**
   * Whether the node still holds the lock on its data directory. Checked each time before buffered replies are sent.
   */
  readonly mayReply?: () => boolean;
  /** Called when a connection is closed because of its memory use. */
  readonly onEviction?: (onEviction: ClientEviction) => void;
  /** Called with the name that a client gives to its library or its connection. */
  readonly onClientNamed?: ((name: string, isMember: boolean) => void) | undefined;
  readonly advertise?: AdvertisedAddress | undefined;
  /** The node's TLS certificates, used for clients, peers or both. */
  readonly certificates?: Certificates | undefined;
  /** If omitted, only the user `default` exists initially, and changes to users are not persisted. */
  readonly access?: ClientAuthenticator<Users>;
  /** The scripts of an embedded node, which exist before its server does. */
  readonly scripts?: ScriptingState;
  /** Runs long scripts. If omitted, they fail. */
  readonly scriptWorkers?: ScriptWorkers;
  /** If omitted, function libraries are not persisted. */
  readonly libraries?: Libraries;
  /** Default: all commands of Torc. */
  readonly table?: CommandTable | undefined;
  /** The lower-case names of the commands that are unknown to clients and scripts. */
  readonly disabledCommands?: readonly string[] | undefined;
  /** Present on a member of a ring. */
  readonly ringHost?: ServerRingAccess;
}
