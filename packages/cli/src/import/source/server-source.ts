/**
 * Reads a live server or, one master after the other, a Redis Cluster. It takes a snapshot as a replica would, or scans
 * the keys if the server forbids that.
 */
import { isIP } from 'node:net';
import { SLOT_COUNT } from '@torc/base/position';
import { ErrorReply, type Reply } from '@torc/wire/resp/reply';
import { ImportError } from '../import-error.ts';
import { infoField, propertyOf, textOfReply } from '../reply-fields.ts';
import { type DatabaseSize, databaseSizes, probeDatabases } from './database-sizes.ts';
import { ReplicationLink } from './replication-link.ts';
import { KeyScanner } from './scan/key-scanner.ts';
import { ServerConnection, type SourceServer } from './server-connection.ts';
import type { ImportSource, RdbEventBatches, ReadProgress } from './source.ts';

export interface ServerSourceOptions {
  /** The databases to import. A scan reads no others. */
  readonly only: readonly number[] | undefined;
  /** Whether to scan without trying replication first. */
  readonly scan: boolean;
  readonly note: (line: string) => void;
}

interface SlotRange {
  readonly from: number;
  readonly to: number;
  readonly host: string;
  readonly port: number;
}

const RESHARDING = 'the cluster is moving slots, so its snapshots could miss keys: import again when that has finished';

export class ServerSource implements ImportSource {
  readonly server: SourceServer;
  readonly isCluster: boolean;
  readonly databases: DatabaseSize[] = [];
  readonly #options: ServerSourceOptions;
  #mustScan: boolean;
  /** The notes printed so far. Each is printed once, instead of once per master and pass. */
  readonly #noted = new Set<string>();

  private constructor(server: SourceServer, isCluster: boolean, options: ServerSourceOptions) {
    this.server = server;
    this.isCluster = isCluster;
    this.#options = options;
    this.#mustScan = options.scan;
  }

  static async open(server: SourceServer, options: ServerSourceOptions): Promise<ServerSource> {
    const source = new ServerSource(server, await isClusterNode(server), options);
    for (const master of source.isCluster ? source.#mastersOf(await source.#stableRanges()) : [server]) {
      using connection = await ServerConnection.open(master);
      const info = await connection.attempt('INFO', 'keyspace');
      const sizes = info instanceof ErrorReply ? await probeDatabases(connection, options.only) : databaseSizes(info);
      source.databases.push(...sizes);
    }
    return source;
  }

  async *read(progress: ReadProgress, stop: AbortSignal): RdbEventBatches {
    if (!this.isCluster) return yield* this.#readServer(this.server, progress, stop);
    const ranges = await this.#stableRanges();
    for (const master of this.#mastersOf(ranges)) {
      progress.totalBytes = undefined;
      yield* this.#readServer(master, progress, stop);
    }
    if (JSON.stringify(await this.#stableRanges()) !== JSON.stringify(ranges)) {
      throw new ImportError("the cluster's slots or masters changed meanwhile, so keys may be missing: import again");
    }
  }

  /** Asks for a snapshot. Resolves to false if the source must be scanned instead. */
  async startReplication(link: ReplicationLink, wantsCommands: boolean, stop: AbortSignal): Promise<boolean> {
    const refusal = this.#mustScan ? undefined : await link.start(wantsCommands, stop);
    if (refusal !== undefined) {
      this.#mustScan = true;
      this.#note(`note: the source refuses to send a snapshot (${refusal})`);
    }
    return !this.#mustScan;
  }

  async openScanner(connection: ServerConnection): Promise<KeyScanner> {
    const scanner = await KeyScanner.open(connection, this.#options.only, (line) => this.#note(line));
    this.#note(`note: ${scanner.guarantee}`);
    return scanner;
  }

  async *#readServer(server: SourceServer, progress: ReadProgress, stop: AbortSignal): RdbEventBatches {
    const link = new ReplicationLink(server);
    try {
      if (await this.startReplication(link, false, stop)) return yield* link.snapshot(progress);
    } finally {
      link.close();
    }
    using connection = await ServerConnection.open(server);
    connection.closeOn(stop);
    yield* (await this.openScanner(connection)).scan(connection, progress);
  }

  /** Returns the masters' slots. Throws unless each slot has exactly one owner. */
  async #stableRanges(): Promise<readonly SlotRange[]> {
    const reply = (await askCluster(this.server, 'SLOTS')) as readonly [number, number, [Reply, number]][];
    const ranges = reply
      .map(([from, to, [host, port]]) => ({ from, to, host: textOfReply(host) || this.server.host, port }))
      .sort((a, b) => a.from - b.from);
    if (ranges.reduce((sum, { from, to }) => sum + to - from + 1, 0) !== SLOT_COUNT) {
      throw new ImportError('some slots of the cluster have no master: repair it with redis-cli --cluster fix');
    }
    for (const master of this.#mastersOf(ranges)) {
      // Only a slot's own master shows that it is migrating.
      if (textOfReply(await askCluster(master, 'NODES')).includes('->-')) throw new ImportError(RESHARDING);
    }
    return ranges;
  }

  #mastersOf(ranges: readonly SlotRange[]): readonly SourceServer[] {
    return [...new Map(ranges.map((range) => [`${range.host} ${range.port}`, masterOf(this.server, range)])).values()];
  }

  #note(line: string): void {
    if (!this.#noted.has(line)) this.#options.note(line);
    this.#noted.add(line);
  }
}

/**
 * Returns the connection settings for a master. A cluster usually lists its masters by IP address, while their
 * certificates contain the host name that the user gave. That name is tried first, and then the address.
 */
function masterOf(seed: SourceServer, { host, port }: SlotRange): SourceServer {
  const master = { ...seed, host, port };
  const { tls } = seed.credentials;
  if (tls === undefined || tls.serverName !== undefined || isIP(host) === 0 || isIP(seed.host) !== 0) return master;
  return { ...master, credentials: { ...seed.credentials, tls: { ...tls, serverName: seed.host } }, byAddress: master };
}

/**
 * Falls back to HELLO, which every user may run, because INFO is in the ACL category @dangerous and is often denied.
 */
async function isClusterNode(server: SourceServer): Promise<boolean> {
  using connection = await ServerConnection.open(server);
  const info = await connection.attempt('INFO', 'cluster');
  if (!(info instanceof ErrorReply)) return infoField(info, 'cluster_enabled') === '1';
  const hello = await connection.attempt('HELLO', '2');
  if (hello instanceof ErrorReply) connection.require('INFO', info);
  return textOfReply(propertyOf(hello, 'mode')) === 'cluster';
}

async function askCluster(server: SourceServer, subcommand: string): Promise<Reply> {
  using connection = await ServerConnection.open(server);
  return await connection.ask('CLUSTER', subcommand);
}
