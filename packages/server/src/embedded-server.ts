/** Serves RESP for a node that is embedded in an application. It has no users, so it listens only on loopback. */
import { randomBytes } from 'node:crypto';
import type { Clock } from '@torc/base/ports/clock';
import type { ScriptingState } from '@torc/commands/scripting/scripts';
import { memberOf } from '@torc/control/member';
import { RingApi } from '@torc/control/ring-api';
import type { TorcNode } from '@torc/node/node';
import { DEFAULT_RESP_LIMITS } from '@torc/wire/resp/limits';
import type { ServerRingAccess } from './admin/server-ring-access.ts';
import { DataDirectoryFiles } from './directory/data-directory-files.ts';
import { RespServer } from './resp/resp-server.ts';

const HOST = '127.0.0.1';
const MAX_CONNECTIONS = 1000;

export interface EmbeddedServerOptions {
  /** 0 chooses a free port. */
  readonly port: number;
  /** The node's script cache, which also serves the commands that peers forward. */
  readonly scripts: ScriptingState;
  /** Empty if the data is kept in memory. */
  readonly directory: string;
  readonly version: string;
  readonly mayReply?: () => boolean;
  /** Returns the port of another member, if it listens. */
  portOf?(member: string): number | undefined;
  /** Called when a client sends SHUTDOWN. */
  shutdown(): void;
}

/** Returns a server that does not listen yet. */
export function embeddedServer(node: TorcNode, clock: Clock, options: EmbeddedServerOptions): RespServer {
  const member = memberOf(node);
  const placeOf: ServerRingAccess['placeOf'] = (name) => {
    const respPort = options.portOf?.(name);
    return respPort === undefined ? undefined : { host: HOST, respPort, peerPort: 0 };
  };
  const { directory } = options;
  return new RespServer(node, clock, {
    ...options,
    host: HOST,
    maxConnections: MAX_CONNECTIONS,
    limits: { ...DEFAULT_RESP_LIMITS, bulkLimitName: node.advice.valueLimit },
    runId: randomBytes(20).toString('hex'),
    sync: 'always',
    debugAllowed: false,
    files: directory === '' ? undefined : new DataDirectoryFiles(directory),
    random: Math.random,
    ...(member && { ringHost: { ring: new RingApi(member, clock), leaders: member.router, listed: [], placeOf } }),
  });
}
