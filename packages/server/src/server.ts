/**
 * One server: real ports, a node, a RESP door. What `torc start` runs for a node that is alone.
 */
import { randomBytes } from 'node:crypto';
import { resolve } from 'node:path';
import { compose } from '@torc/node/compose';
import { requireNoMember } from '@torc/node/membership/enrol';
import type { TorcNode } from '@torc/node/node';
import type { RecoveryReport } from '@torc/storage/recovery';
import { DEFAULT_RESP_LIMITS } from '@torc/wire/resp/limits';
import type { Logger } from 'pino';
import { requireUnused } from './directory/directory-lock.ts';
import { requireFreePort } from './net/free-port.ts';
import { NodeLog } from './log/node-log.ts';
import { Seldom } from './log/seldom.ts';
import { requireLoopback } from './net/loopback.ts';
import { requireNoList } from './join/members-file.ts';
import { NodeRuntime, type NodeRuntimeOptions } from './runtime.ts';
import { RespDoor, type RespDoorOptions } from './resp/resp-door.ts';
import { savedCopies } from './directory/saved-copies.ts';
import { Watching } from './watching.ts';

export interface ServeOptions extends NodeRuntimeOptions {
  readonly host: string;
  /** 0 picks a free port. */
  readonly port: number;
  readonly maxConnections: number;
  readonly version: string;
  /** Whether DEBUG may be used. */
  readonly debugCommand?: boolean;
  readonly logger?: Logger;
  /** Where metrics are served; 0 picks a free port, and without it there are none. */
  readonly metricsPort?: number;
}

export class TorcServer {
  readonly host: string;
  readonly port: number;
  readonly metricsPort: number | undefined;
  readonly recovery: RecoveryReport;
  /** Resolves with the error when the disk fails in a way after which nothing can be promised. */
  readonly failed: Promise<Error>;
  /** Resolves when a client asked for the end with SHUTDOWN: `close` is to be called then. */
  readonly asked: Promise<void>;
  readonly #setting: NodeRuntime;
  readonly #node: TorcNode;
  readonly #door: RespDoor;
  readonly #watching: Watching;
  #closing: Promise<void> | undefined;

  private constructor(setting: NodeRuntime, node: TorcNode, door: RespDoor, watching: Watching) {
    this.host = door.info.host;
    this.port = door.info.port;
    this.metricsPort = watching.metricsPort;
    this.failed = setting.failed;
    this.asked = setting.asked;
    this.recovery = node.recovery;
    this.#setting = setting;
    this.#node = node;
    this.#door = door;
    this.#watching = watching;
  }

  /** Recovers the directory and serves. Everything taken is let go of again when it rejects. */
  static async start(options: ServeOptions): Promise<TorcServer> {
    const { host, logger, metricsPort, version } = options;
    requireLoopback(host);
    requireUnused(options.dataDirectory);
    await requireFreePort(host, options.port);
    const setting = await NodeRuntime.take(options, new NodeLog(logger));
    setting.starting(version);
    try {
      requireNoMember(setting.ports.disk);
      requireNoList(setting.ports.disk);
      // Before there is a node: with room for no client there is to be none.
      const toDoor = doorOptions(options, setting);
      const node = await compose(setting.ports, setting.listener, setting.options);
      setting.report(node.recovery);
      const door = new RespDoor(node, setting.ports.clock, toDoor);
      setting.door = door;
      const watching = await Watching.begin({ setting, node, door, host, metricsPort }).catch(
        async (error: unknown) => {
          await node.close();
          throw error;
        },
      );
      // From now on writes come: the first memtable that is full must not wait for a thread to start.
      setting.ports.executor.warm();
      return new TorcServer(setting, node, door, watching);
    } catch (error) {
      await setting.close();
      throw error;
    }
  }

  /** Answers what is under way, makes everything durable and lets go of the directory. */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    await this.#watching.end();
    this.#door.finish();
    this.#node.endWalks();
    await this.#door.idle();
    await this.#node.close();
    await this.#door.close();
    await this.#setting.close();
  }
}

/** What every door is given, alone or in a ring. */
export function doorOptions(options: ServeOptions, setting: NodeRuntime, peers: number = 0): RespDoorOptions {
  const { host, port, maxConnections, version, dataDirectory, engine, debugCommand } = options;
  const seldom = new Seldom(() => setting.ports.clock.monotonicMs());
  const roomForClients = setting.roomForClients(maxConnections, peers);
  return {
    host,
    port,
    maxConnections: Math.min(maxConnections, roomForClients()),
    roomForClients,
    limits: DEFAULT_RESP_LIMITS,
    version,
    runId: randomBytes(20).toString('hex'),
    directory: resolve(dataDirectory),
    sync: (engine?.syncEveryMs ?? 0) > 0 ? 'everysec' : 'always',
    debugAllowed: debugCommand === true,
    saves: savedCopies(dataDirectory),
    random: () => randomBytes(6).readUIntBE(0, 6) / 2 ** 48,
    shutdown: setting.ask,
    mayAnswer: setting.holdsDirectory,
    memoryBytes: setting.options.engine.memoryBytes,
    cut: (cut) => seldom.tell((untold) => setting.log.tell('client-cut', { ...cut, untold })),
  };
}
