/**
 * The ring's endpoints and its slot table, first fetched from the seed nodes.
 *
 * The table is refreshed every few seconds while the client is in use, and immediately when a connection breaks. The
 * old table is used until the new one arrives. Any node accepts any command, so a stale table only costs an extra hop.
 */
import { CodecError } from '@torc/base/errors';
import { SLOT_COUNT, slotOfKey } from '@torc/base/position';
import { ErrorReply, type Reply } from '@torc/wire/resp/reply';
import { PendingCall } from '../api/call.ts';
import { TorcError } from '../api/errors.ts';
import { ConnectionLost } from '../connection/pipeline.ts';
import type { ClientPlatform } from '../connection/platform.ts';
import { isAuthError, type ConnectionSetup } from '../connection/setup.ts';
import { Endpoint } from './endpoint.ts';
import { isClusterDisabled, SlotTable } from './slot-table.ts';

const REFRESH_INTERVAL_MS = 5000;
const REFRESH_TIMEOUT_MS = 2000;
const MAX_ENDPOINTS = 1024;

const READ_FROM_LEADER_MS = 1000;

const NO_PREFERENCE: readonly string[] = [];

export interface RingEndpointsOptions {
  readonly seeds: readonly string[];
  readonly setup: ConnectionSetup;
  /** Whether the client logs in with credentials. If so, its user may be denied some commands. */
  readonly hasLogin: boolean;
  /** Whether to use the addresses that the nodes report, besides the seeds. */
  readonly discovers: boolean;
  readonly zone: string | undefined;
}

export class RingEndpoints {
  readonly #platform: ClientPlatform;
  readonly #options: RingEndpointsOptions;
  readonly #endpoints = new Map<string, Endpoint>();
  #table: SlotTable | undefined;
  /** Caches the order of the endpoints for each list of replicas in the table, because every call needs one. */
  #orders = new WeakMap<readonly string[], readonly Endpoint[]>();
  readonly #readBalancer = new ReadBalancer(() => this.#platform.fraction());
  #isStandalone = false;
  #refreshedMs = Number.NEGATIVE_INFINITY;
  #refreshing: Promise<void> | undefined;
  #isClosed = false;
  /** The error reply of a node that rejected this client's AUTH or SELECT. */
  #refusal: string | undefined;
  /** Why the last attempt to fetch the slot table failed: a lost connection, a timeout or an error reply. */
  #failure: Error | undefined;
  /**
   * Whether the client's user lacks permission for CLUSTER SLOTS. Without a slot table, all calls go to the seed nodes.
   */
  #isSlotTableDenied = false;
  #levelDenial: string | undefined;
  /** The nodes that run with `--cluster-enabled no`. */
  readonly #withoutCluster = new WeakSet<Endpoint>();

  constructor(platform: ClientPlatform, options: RingEndpointsOptions) {
    this.#platform = platform;
    this.#options = options;
  }

  get setup(): ConnectionSetup {
    return this.#options.setup;
  }

  /** The node's NOPERM error, if the user may not run TORC.LEVEL. */
  get levelDenial(): string | undefined {
    return this.#levelDenial;
  }

  /**
   * Fetches the slot table. Rejects with `unavailable` if no node is reachable, and with `denied` or `invalid` if a
   * node rejects the connection setup.
   */
  async begin(): Promise<void> {
    await this.#refresh();
    if (this.#table !== undefined || this.#isStandalone || this.#isSlotTableDenied) return;
    if (this.#refusal !== undefined)
      throw new TorcError(isAuthError(this.#refusal) ? 'denied' : 'invalid', this.#refusal);
    const cause = this.#failure;
    const why = cause === undefined ? '' : `: ${cause.message}`;
    throw new TorcError('unavailable', `none of ${this.#options.seeds.join(', ')} can be reached${why}`, { cause });
  }

  /** The nodes to try for a key: its replicas, and then the others. */
  inOrder(key: Uint8Array | undefined, access?: 'writes' | 'reads-any-copy'): readonly Endpoint[] {
    this.#refreshIfDue();
    const table = this.#table;
    if (key === undefined || table === undefined) return this.#endpointsOf(NO_PREFERENCE);
    const replicas = table.replicasOf(key);
    if (access === 'writes') this.#readBalancer.wrote(key, this.#platform.clock.monotonicMs());
    if (access !== 'reads-any-copy') return this.#endpointsOf(replicas);
    const up = replicas.filter((address) => table.leaders.has(address));
    const first = this.#readBalancer.pick(key, up, this.#platform.clock.monotonicMs());
    return this.#endpointsOf(first === undefined ? replicas : [first, ...replicas]);
  }

  /**
   * Returns a key's replicas, beginning with those in the client's zone. Returns `undefined` if there are none, or if
   * the read should go to the leader.
   */
  replicasByZone(key: Uint8Array): readonly Endpoint[] | undefined {
    const [table, { zone }] = [this.#table, this.#options];
    if (zone === undefined || table === undefined) return undefined;
    const replicas = table.replicasOf(key);
    const near = replicas.filter((address) => table.zones.get(address) === zone);
    const first = this.#readBalancer.pick(key, near, this.#platform.clock.monotonicMs());
    if (first === undefined) return undefined;
    return [...new Set([first, ...near, ...replicas])].map((address) => this.#endpoint(address));
  }

  /** Returns the given nodes followed by all other known nodes. */
  #endpointsOf(first: readonly string[]): readonly Endpoint[] {
    let endpoints = this.#orders.get(first);
    if (endpoints === undefined) {
      const known = new Set([...first, ...(this.#table?.addresses ?? []), ...this.#options.seeds]);
      endpoints = [...known].map((address) => this.#endpoint(address));
      this.#orders.set(first, endpoints);
    }
    return endpoints;
  }

  /** Returns the endpoint that a `MOVED` reply names, and refreshes the slot table in the background. */
  redirected(address: string): Endpoint {
    if (!this.#options.discovers && !this.#options.seeds.includes(address)) {
      const cure = 'start the nodes without --redirect moved, or remove the option discover';
      throw new TorcError('unsupported', `a node has redirected the call to ${address}: ${cure}`);
    }
    this.refreshInBackground();
    return this.#endpoint(address);
  }

  /** Refreshes the slot table in the background, because it may be stale. */
  refreshInBackground(): void {
    if (!this.#isClosed && !this.#isSlotTableDenied) void this.#refresh();
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    for (const endpoint of this.#endpoints.values()) endpoint.close();
    await this.#refreshing;
  }

  #endpoint(address: string): Endpoint {
    const known = this.#endpoints.get(address);
    if (known !== undefined) return known;
    const { setup, seeds } = this.#options;
    const isSeed = seeds.includes(address);
    const endpoint = new Endpoint(this.#platform, { address, setup, isSeed, lost: () => this.refreshInBackground() });
    if (this.#isClosed) endpoint.close();
    this.#endpoints.set(address, endpoint);
    return endpoint;
  }

  #refreshIfDue(): void {
    if (this.#platform.clock.monotonicMs() - this.#refreshedMs > REFRESH_INTERVAL_MS) this.refreshInBackground();
  }

  #refresh(): Promise<void> {
    this.#refreshing ??= this.#ask().finally(() => {
      this.#refreshing = undefined;
    });
    return this.#refreshing;
  }

  /** Requests the slot table from each node in turn, until one answers. */
  async #ask(): Promise<void> {
    this.#refreshedMs = this.#platform.clock.monotonicMs();
    const endpoints = this.#endpointsOf(NO_PREFERENCE).toSorted((a, b) => rankOf(a) - rankOf(b));
    for (const endpoint of endpoints.slice(0, MAX_ENDPOINTS)) {
      if (this.#isClosed) return;
      try {
        if (await this.#askOne(endpoint)) return;
      } catch (error) {
        const isExpected = error instanceof TorcError || error instanceof CodecError;
        if (!(isExpected || error instanceof ConnectionLost)) throw error;
        if (error instanceof ConnectionLost && error.isRefusal) this.#refusal = error.message;
        else this.#failure = error;
      }
    }
  }

  async #askOne(endpoint: Endpoint): Promise<boolean> {
    const call = new PendingCall(this.#platform.clock, {}, REFRESH_TIMEOUT_MS, false);
    const reply = await this.#askSlots(endpoint, call);
    const isFirst = this.#table === undefined && !this.#isStandalone;
    if (reply instanceof ErrorReply) {
      if (reply.code === 'NOAUTH' || reply.code === 'DENIED') this.#refusal = reply.text;
      if (reply.code !== 'NOPERM') throw new TorcError('unavailable', reply.text);
      if (isFirst) await this.#probeLevels(endpoint, call);
      this.#isSlotTableDenied = true;
      return true;
    }
    const table = SlotTable.of(reply);
    if (table.addresses.length > MAX_ENDPOINTS) throw new CodecError('the CLUSTER SLOTS reply lists too many nodes');
    if (!this.#options.discovers || (this.#table === undefined && table.addresses.length <= 1)) {
      // Ignore the table, and keep using the addresses that the client was configured with. The address that a single
      // node reports could lead to a different server, if the client connects through a tunnel.
      if (this.#levelDenial === undefined) await this.#probeLevels(endpoint, call);
      this.#isStandalone = true;
      return true;
    }
    if (isFirst && this.#options.hasLogin) await this.#probeLevels(endpoint, call);
    this.#table = table;
    this.#orders = new WeakMap();
    this.#forgetAllBut([...table.addresses, ...this.#options.seeds]);
    return true;
  }

  async #askSlots(endpoint: Endpoint, call: PendingCall): Promise<Reply> {
    if (!this.#withoutCluster.has(endpoint)) {
      const reply = await call.run(() => endpoint.ask(['CLUSTER', 'SLOTS'], call));
      if (!isClusterDisabled(reply)) return reply;
      this.#withoutCluster.add(endpoint);
    }
    return call.run(() => endpoint.ask(['TORC.SLOTS'], call));
  }

  /** Checks the permission for TORC.LEVEL by sending it without a level, which is a syntax error. */
  async #probeLevels(endpoint: Endpoint, call: PendingCall): Promise<void> {
    const reply = await call.run(() => endpoint.ask(['TORC.LEVEL', 'READ'], call));
    if (reply instanceof ErrorReply && reply.code === 'NOPERM') this.#levelDenial = reply.text;
  }

  #forgetAllBut(addresses: readonly string[]): void {
    for (const [address, endpoint] of this.#endpoints) {
      if (addresses.includes(address)) continue;
      endpoint.retire();
      if (endpoint.hasConnection) continue;
      this.#endpoints.delete(address);
      endpoint.close();
    }
  }
}

/** Orders the nodes by how likely they are to answer soon. */
function rankOf({ isConnected, isKnownRoute, isPaused }: Endpoint): number {
  return isConnected ? 0 : 1 + Number(!isKnownRoute) + 2 * Number(isPaused);
}

/**
 * Spreads reads at level `one` over the replicas of their key, so that a hot key does not overload one node.
 *
 * For one second after this client writes to a slot, its reads of that slot go to the leader. Level `one` does not
 * guarantee read-your-writes, but programs that read immediately after a write tend to expect it.
 */
class ReadBalancer {
  /**
   * For each hash slot, the time until which reads go to the leader because this client recently wrote to that slot.
   */
  readonly #stayUntilMs = new Float64Array(SLOT_COUNT);
  readonly #fraction: () => number;

  constructor(fraction: () => number) {
    this.#fraction = fraction;
  }

  wrote(key: Uint8Array, nowMs: number): void {
    this.#stayUntilMs[slotOfKey(key)] = nowMs + READ_FROM_LEADER_MS;
  }

  /**
   * Returns the replica that a read should try first, or `undefined` if the read should go to the leader. The choice is
   * random: with round-robin, a client that cycles through the same keys could read each key from the same replica
   * every time.
   */
  pick(key: Uint8Array, replicas: readonly string[], nowMs: number): string | undefined {
    if (nowMs < (this.#stayUntilMs[slotOfKey(key)] as number)) return undefined;
    return replicas[Math.floor(this.#fraction() * replicas.length)];
  }
}
