/**
 * Closes the client connections of a node that has ceased to be Sentinel's master, as Redis Sentinel does. Libraries
 * such as ioredis and redis-py ask for the master only when they connect, and would otherwise stay.
 *
 * A data connection does not show how its client found the node. Clients with a fixed address are therefore
 * disconnected too, but only on a ring that has Sentinel clients.
 */
import type { Timer } from '@torc/base/ports/clock';
import type { Session } from '@torc/commands/session';
import type { ServerInfo } from '../../admin/server-info.ts';

/** Lets the other members learn of the new master first, so that they do not send the clients back. */
const DELAY_MS = 1000;

type Server = Pick<ServerInfo, 'clock' | 'masterWatch' | 'ringHost' | 'sentinelMinority'>;
type Connections = ReadonlyMap<number, { readonly session: Session; readonly closer: { leaveFormerMaster(): void } }>;

export class FormerMasterDisconnector {
  readonly #server: Server;
  readonly #connections: Connections;
  #wasMaster = false;
  #timer: Timer | undefined;

  constructor(server: Server, connections: Connections) {
    this.#server = server;
    this.#connections = connections;
  }

  /** Call when the master or `SentinelMaster.mayOthersElect` has changed. */
  update(): void {
    const { clock, ringHost, sentinelMinority } = this.#server;
    if (ringHost === undefined) return;
    const { actor, sentinelMaster } = ringHost.ring;
    const isMaster = sentinelMaster.actor === actor && (!sentinelMaster.mayOthersElect || sentinelMinority === 'serve');
    if (isMaster) this.cancel();
    else if (this.#wasMaster && sentinelMaster.clients.exist)
      this.#timer = clock.setTimer(DELAY_MS, () => this.#disconnect());
    this.#wasMaster = isMaster;
  }

  cancel(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #disconnect(): void {
    for (const { closer, session } of this.#connections.values()) {
      if (this.#mayExpectMaster(session)) closer.leaveFormerMaster();
    }
  }

  #mayExpectMaster(session: Session): boolean {
    const { isHttp, isOnSentinelPort, isUnixSocket, lastCommand } = session;
    // A connection that has sent nothing yet, or has just logged in, may be a poll of `torc quiesce`.
    if (isHttp || isUnixSocket || lastCommand === '' || lastCommand === 'auth') return false;
    return !isOnSentinelPort && !lastCommand.startsWith('sentinel') && !this.#server.masterWatch.hasListener(session);
  }
}
