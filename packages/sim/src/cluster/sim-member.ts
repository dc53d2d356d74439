/**
 * One member of a simulated cluster. The object holds the state that outlives restarts of the node: its disk, the skew
 * of its clock, and its location in the network.
 */
import { PROTOCOL } from '@torc/base/protocol';
import { assert } from '@torc/base/assert';
import { asciiBytes } from '@torc/base/bytes';
import { DamageError, DiskError, Refusal } from '@torc/base/errors';
import type { Transport } from '@torc/base/ports/transport';
import { ringPositionOf } from '@torc/base/position';
import type { CommitLogBatchListener } from '@torc/node/node-parts';
import type { NodeOptions } from '@torc/node/options';
import { composeNode } from '@torc/node/compose';
import { joinRing } from '@torc/control/compose';
import { memberOf, type JoinRingOptions, type RingMember } from '@torc/control/member';
import type { Topology } from '@torc/cluster/topology/topology';
import { Users } from '@torc/server/acl/users';
import { ACL_COMMAND_CATALOG } from '@torc/server/admin/server-commands';
import type { Reply } from '@torc/wire/resp/reply';
import { SimClock } from '../clock.ts';
import { SimulatedCrash } from '../crash.ts';
import { SimDisk, type DiskImage } from '../disk/disk.ts';
import type { FaultRates } from '../disk/faults.ts';
import type { UnsyncedDataLossMode } from '../disk/loss.ts';
import type { SimNetwork } from '../network/network.ts';
import type { SimCoverageAndFaultProbe } from '../probe.ts';
import type { SimRandom } from '../random.ts';
import { createEnginePorts } from '../runs/engine-setup.ts';
import type { Scheduler } from '../scheduler.ts';
import type { IdleTimerCoalescer } from '../idle-timer-coalescer.ts';
import type { DbAndKey } from './buckets.ts';
import { chargeCommands, chargeMessages, type CpuCosts } from './cpu-costs.ts';
import { SimMemberRespServer, COMMAND_TIMEOUT_MS, type SimServerSettings } from './member-resp-server.ts';
import { ReplyRecordingConnection } from './reply-recording-connection.ts';
import type { RequestResult, SimRequest } from './requests.ts';
import { REPLY_WAIT_AFTER_DEADLINE_MS, SimConnection } from './sim-connection.ts';

const WALL_START_MS = 1_800_000_000_000;
/**
 * Minimum time for which a leaving member keeps serving before it is removed from the cluster. The member also waits
 * until it has delivered the writes that it holds for hinted handoff. The minimum is short in simulations, so that the
 * delivery determines how long the member stays.
 */
const DRAIN_MS = 50;

/** Replaces settings that the simulator otherwise chooses to provoke rare cases. */
export interface MemberOverrides {
  readonly node?: Partial<NodeOptions>;
  readonly membership?: Pick<
    JoinRingOptions,
    'drainMs' | 'hasReports' | 'leaderPlacement' | 'partitionsPerMember' | 'repairsVoters'
  >;
  readonly server?: SimServerSettings;
  /** Whether the member stores ACL users, and shares them with its peers. Default: false. */
  readonly hasUsers?: boolean;
  readonly diskFaults?: Partial<FaultRates>;
  /** Without costs, code takes no time. */
  readonly cpu?: CpuCosts;
  readonly wrapTransport?: ((transport: Transport, id: string) => Transport) | undefined;
}

export interface SimMemberOptions {
  readonly id: string;
  readonly actor: number;
  readonly host: string;
  readonly rack: string;
  readonly dc: string;
  readonly scheduler: Scheduler;
  readonly slack: IdleTimerCoalescer | undefined;
  readonly network: SimNetwork;
  readonly random: SimRandom;
  readonly probe: SimCoverageAndFaultProbe;
  readonly options: NodeOptions;
  /** The offset of the member's wall clock from simulated time. */
  readonly skewMs: number;
  readonly rate: number;
  /**
   * The cluster topology at the time when the member was created or joined. The node begins with this topology at every
   * start, and then learns newer ones from its disk or its peers.
   */
  readonly topology: Topology;
  readonly hintPolicy: JoinRingOptions['hintPolicy'];
  readonly spareAfterMs: JoinRingOptions['spareAfterMs'];
  readonly partitionsPerMember: number;
  readonly overrides: MemberOverrides;
  adopted(topology: Topology): void;
  reportViolation(what: string): void;
  note(text: () => string): void;
}

export class SimMember {
  readonly id: string;
  readonly host: string;
  readonly rack: string;
  readonly dc: string;
  readonly actor: number;
  /**
   * The last time at which this member's disk lost data. Set to Infinity after an injected bit flip, because the
   * corruption can cause a loss at any later time.
   */
  lostAtMs = -1;
  /** The protocol number that this member announces when it next starts, to imitate another release. */
  protocol: number = PROTOCOL;
  /** See `ClusterWorld.disableRelays`. */
  usesRelays = true;
  /** Overrides for the randomly chosen engine options. They take effect when the node next starts. */
  engineOptions: Partial<NodeOptions['engine']> = {};
  readonly #options: SimMemberOptions;
  #clock: SimClock;
  #disk: SimDisk;
  #member: RingMember | undefined;
  #server: SimMemberRespServer | undefined;
  #diskBytes = Number.POSITIVE_INFINITY;
  #incarnation = 0;
  #isStarting = false;
  #isCorrupted = false;
  #stopping: Promise<void> = Promise.resolve();
  /** Whether the current crash is a power failure, which leaves the host unresponsive until it restarts. */
  #losesPower = false;
  /** True while the member is deliberately stopped. */
  #isKeptStopped = false;
  #isRetired = false;

  constructor(options: SimMemberOptions) {
    this.id = options.id;
    this.host = options.host;
    this.rack = options.rack;
    this.dc = options.dc;
    this.actor = options.actor;
    this.#options = options;
    this.#clock = this.#freshClock(options.skewMs);
    this.#disk = new SimDisk({ clock: this.#clock, random: options.random.fork('disk') });
  }

  /** The running node, or undefined while it is down. */
  get member(): RingMember | undefined {
    return this.#member;
  }

  /** Like `member`, but asserts that the node is running. */
  get running(): RingMember {
    assert(this.#member !== undefined, `${this.id} runs`);
    return this.#member;
  }

  /** The RESP server of the running node, or undefined while it is down. */
  get server(): SimMemberRespServer | undefined {
    return this.#member && this.#server;
  }

  /** Whether a bit of this member's disk was ever flipped. Only then may a checker meet a damaged block. */
  get isCorrupted(): boolean {
    return this.#isCorrupted;
  }

  /** The topology with which the member starts on an empty disk. */
  get firstTopology(): Topology {
    return this.#options.topology;
  }

  get disk(): SimDisk {
    return this.#disk;
  }

  get clock(): SimClock {
    return this.#clock;
  }

  /**
   * Sets the size of this disk and of its replacements. Without an argument, it undoes a fault's change of the size.
   */
  resizeDisk(bytes: number = this.#diskBytes): void {
    this.#diskBytes = this.#disk.capacityBytes = bytes;
  }

  hasReplica({ db, key }: DbAndKey): boolean {
    const member = this.#member;
    return (
      member?.leaders.hasCompleteReplica(
        member.router.partitionAt(db, ringPositionOf(asciiBytes(key), 0, key.length)) as number,
      ) === true
    );
  }

  connect(): SimConnection {
    const { overrides, probe, slack } = this.#options;
    const reportViolation = (what: string): void => this.#options.reportViolation(`at ${this.id}, ${what}`);
    return new SimConnection({
      server: this.server,
      clock: this.#clock,
      slack,
      probe,
      isCpuSlow: overrides.cpu?.isActive,
      reportViolation,
    });
  }

  connectRaw(onReply?: (reply: Reply) => void): ReplyRecordingConnection {
    return new ReplyRecordingConnection(this.server, this.#clock, onReply);
  }

  /** Opens a new connection to this node, sends one request, and then closes the connection. */
  ask(request: SimRequest, timeoutMs?: number): Promise<RequestResult> {
    const connection = this.connect();
    return connection.ask(request, timeoutMs).finally(() => connection.close());
  }

  /** Runs `work` on this node's event loop, so it waits while the node is blocked. Resolves to undefined on timeout. */
  serve<T>(work: (deadlineMs: number) => Promise<T>, timeoutMs: number = COMMAND_TIMEOUT_MS): Promise<T | undefined> {
    const [clock, { scheduler, slack }] = [this.#clock, this.#options];
    const answered = new Promise<T | undefined>((resolve, reject) => {
      scheduler.at(clock.monotonicMs() + timeoutMs + REPLY_WAIT_AFTER_DEADLINE_MS, () => resolve(undefined));
      clock.setTimer(0, () => {
        if (this.#member === undefined) return;
        work(clock.monotonicMs() + timeoutMs).then(resolve, (error: unknown) => {
          if (!(error instanceof SimulatedCrash)) reject(error);
        });
      });
    });
    return slack?.during(answered) ?? answered;
  }

  /**
   * Starts the node. If an injected crash interrupts the startup, the node stays down until the caller calls `revive`
   * and then `start` again.
   */
  async start(): Promise<void> {
    await this.#stopping;
    if (this.#member !== undefined || this.#isStarting || this.#isRetired) return;
    // `revive` has skipped a node that was stopped after it had crashed in a disk operation.
    if (this.#isKeptStopped && this.#disk.crashed !== undefined) this.#prepareRestart('process');
    this.#isStarting = true;
    this.#isKeptStopped = false;
    this.#incarnation += 1;
    const { random, probe, options, overrides } = this.#options;
    const [incarnation, disk, clock] = [this.#incarnation, this.#disk, this.#clock];
    disk.onCrash(() => this.#died(incarnation));
    disk.faults.set(overrides.diskFaults ?? { shortWrites: 0.1 });
    const ports = createEnginePorts({ clock, disk, random: random.fork(`life ${incarnation}`), probe });
    this.#options.note(() => `${this.id} starts, life ${incarnation}`);
    try {
      let server: SimMemberRespServer | undefined;
      const events: CommitLogBatchListener = {
        durable: (batch) => server?.resp.durable(batch),
        abandoned: (above) => server?.resp.abandoned(above),
        refused: (batch) => server?.resp.refused(batch),
        stopped: (error) => {
          server?.resp.stopped();
          this.#options.note(() => `${this.id} stops: ${error.message}`);
          // Kill the simulated process, because a real process exits when its commit log has failed permanently.
          clock.onTurnEnd(() => disk.crash('its log stopped'));
        },
      };
      const engine = { ...options.engine, ...this.engineOptions };
      const users =
        overrides.hasUsers === true
          ? new Users({ catalog: ACL_COMMAND_CATALOG, wallMs: () => clock.wallMs(), disk })
          : undefined;
      const membership = { ...this.#membership(clock), ...(users && { users: users.document }) };
      const composed = composeNode(ports, events, { ...options, engine }, joinRing(membership));
      const member = memberOf(await disk.alive(composed));
      assert(member !== undefined, 'a node with a membership is a member');
      this.#options.adopted(member.ring.topology);
      member.ring.onChange((newer) => this.#options.adopted(newer));
      server = new SimMemberRespServer(member, clock, random.fork(`server ${incarnation}`), overrides.server, users);
      if (overrides.cpu !== undefined) chargeCommands(member, server.resp.runner, clock, overrides.cpu);
      if (incarnation === this.#incarnation && disk.crashed === undefined)
        [this.#member, this.#server] = [member, server];
    } catch (error) {
      this.#handleStartError(error);
    } finally {
      if (incarnation === this.#incarnation) this.#isStarting = false;
    }
  }

  /** Simulates a killed process (`process`), or a power failure with the given loss mode. */
  crash(how: 'process' | UnsyncedDataLossMode): void {
    this.#options.note(() => `${this.id} dies: ${how}`);
    this.#losesPower = how !== 'process';
    this.#disk.crash('killed by a fault');
    this.#losesPower = false;
    this.#prepareRestart(how);
  }

  /**
   * Stops the process for `stoppedMs` and lets it run for `runningMs`, in turn, as a CPU quota does. This continues
   * across restarts until `heal`, which lets the current pause finish.
   */
  starve(stoppedMs: number, runningMs: number): { heal(): void } {
    assert(stoppedMs > 0 && runningMs > 0, 'a starved member both stops and runs');
    const { scheduler, slack } = this.#options;
    const pause = (): void => {
      slack?.wake();
      if (this.#member !== undefined) this.#clock.block(stoppedMs);
      next = scheduler.at(Math.max(this.#clock.monotonicMs(), scheduler.nowMs() + stoppedMs) + runningMs, pause);
    };
    let next = scheduler.at(scheduler.nowMs(), pause);
    return { heal: () => next.cancel() };
  }

  /** Requests a clean shutdown. The node is down afterwards even if the shutdown fails. */
  stop(): Promise<void> {
    this.#stopping = this.#stopping.then(() => this.#stop());
    return this.#stopping;
  }

  /** Stops the node permanently. */
  retire(): Promise<void> {
    this.#isRetired = true;
    return this.stop();
  }

  async #stop(): Promise<void> {
    const member = this.#member;
    const disk = this.#disk;
    this.#isKeptStopped = true;
    if (member === undefined) return;
    this.#options.note(() => `${this.id} is asked to stop`);
    this.#member = undefined;
    // Before shutting down, a real node waits a limited time for the commands in progress. Skip that wait, to simulate
    // the harder case in which commands are still running when the time is up.
    this.#server?.resp.finish();
    await disk.alive(member.node.close()).catch((error: unknown) => {
      if (!(error instanceof SimulatedCrash || error instanceof DiskError || error instanceof Refusal)) throw error;
    });
    if (disk.crashed === undefined) {
      disk.crash('stopped');
      this.#prepareRestart('dropped');
    }
  }

  /** Returns a copy of the disk's current contents. */
  copyDisk(): DiskImage {
    return this.#disk.snapshot('kept', `copy ${this.#incarnation}`);
  }

  /** Crashes the node. It next starts from the given old disk image. */
  restoreDisk(image: DiskImage): void {
    this.#replaceDisk('its disk is a copy of an old one', image);
  }

  /** Crashes the node. It next starts with an empty disk. */
  loseDisk(): void {
    this.#replaceDisk('its disk is lost');
  }

  /** Flips one bit in a random table. Returns false if the node has no tables. */
  corruptTable(random: SimRandom): boolean {
    const tables = this.#disk.inspect().filter(({ path }) => /^table-\d+$/.test(path));
    if (tables.length === 0) return false;
    const { path, sizeBytes } = random.pick(tables);
    this.#options.note(() => `${this.id}: a bit of ${path} goes wrong`);
    this.#disk.flipBit(path, random.below(sizeBytes), random.below(8));
    this.#isCorrupted = true;
    this.lostAtMs = Number.POSITIVE_INFINITY;
    return true;
  }

  #membership(clock: SimClock): JoinRingOptions {
    const { host, network, topology, hintPolicy, spareAfterMs, partitionsPerMember, overrides } = this.#options;
    return {
      actor: this.actor,
      topology,
      hintPolicy,
      spareAfterMs,
      partitionsPerMember,
      drainMs: DRAIN_MS,
      usesRelays: () => this.usesRelays,
      protocol: this.protocol,
      transport: (identity) => {
        const opened = network.open({ host, clock, identity });
        const charged = overrides.cpu === undefined ? opened : chargeMessages(opened, clock, overrides.cpu);
        return overrides.wrapTransport?.(charged, this.id) ?? charged;
      },
      ...overrides.membership,
    };
  }

  #replaceDisk(how: string, image?: DiskImage): void {
    this.#options.note(() => `${this.id} dies: ${how}`);
    this.#disk.crash('killed by a fault');
    this.#prepareRestart('process');
    this.lostAtMs = Math.max(this.lostAtMs, this.#options.scheduler.nowMs());
    const random = this.#options.random.fork(`disk after ${this.#incarnation}`);
    this.#disk = new SimDisk({ clock: this.#clock, random }, image === undefined ? {} : { image });
    this.resizeDisk();
  }

  /**
   * Prepares to restart a node that crashed during a disk operation. `how` selects which unsynced data is lost. Does
   * nothing if the simulation is deliberately keeping the node stopped.
   */
  revive(how: 'process' | UnsyncedDataLossMode): void {
    if (this.#disk.crashed !== undefined && !this.#isKeptStopped) this.#prepareRestart(how);
  }

  #prepareRestart(how: 'process' | UnsyncedDataLossMode): void {
    const label = String(this.#incarnation);
    const offsetMs = this.#clock.wallMs() - WALL_START_MS - this.#options.scheduler.nowMs();
    const clock = this.#freshClock(offsetMs);
    const crashed = this.#disk;
    this.#disk = how === 'process' ? crashed.restartProcess({ label, clock }) : crashed.restart(how, { label, clock });
    // Deleted files cannot return once their space has been reused.
    if (this.#disk.usedBytes() > this.#diskBytes) this.#disk = crashed.restart('kept', { label, clock });
    this.#clock = clock;
    this.#isKeptStopped = false;
  }

  #died(incarnation: number): void {
    this.#clock.kill();
    if (this.#losesPower) this.#options.network.powerOff(this.host);
    else this.#options.network.kill(this.id);
    if (incarnation !== this.#incarnation) return;
    this.#server?.resp.stopped();
    this.#member = undefined;
    this.#isStarting = false;
  }

  #freshClock(offsetMs: number): SimClock {
    const { scheduler, rate, slack } = this.#options;
    const startedMs = scheduler.nowMs();
    return new SimClock(scheduler, {
      wallStartMs: WALL_START_MS + offsetMs + startedMs - startedMs * rate,
      wallRate: rate,
      slack,
    });
  }

  #handleStartError(error: unknown): void {
    if (error instanceof SimulatedCrash) return;
    if (error instanceof DamageError && this.#isCorrupted) {
      this.#options.note(() => `${this.id} does not open: ${error.message}`);
      // An injected bit flip prevents the node from starting. Replace its disk with an empty one, as an operator would.
      this.loseDisk();
      const { scheduler } = this.#options;
      scheduler.at(scheduler.nowMs() + 10, () => void this.start());
      return;
    }
    if (error instanceof DamageError)
      this.#options.reportViolation(`${this.id} could not open its data directory after a crash: ${error.message}`);
    else if (!(error instanceof DiskError || error instanceof Refusal)) throw error;
    else if (this.#disk.capacityBytes === this.#diskBytes && Number.isFinite(this.#diskBytes))
      this.#options.reportViolation(`${this.id} cannot start on a disk that it has filled: ${error.message}`);
    this.#disk.crash('its start failed');
  }
}
