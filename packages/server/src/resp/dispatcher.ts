/** Passes the commands of one connection to `execute`, immediately or after a wait, or routes them to other nodes. */
import {
  type BlockingCommand,
  isBlockingCommand,
  blockingTimeoutMsOf,
} from '@torc/commands/blocking-specs/wait-condition';
import type { Command, CommandStep } from '@torc/commands/command';
import type { CommandWait, WaitingCall } from '@torc/commands/command-waits';
import { dispatch } from '@torc/commands/dispatch';
import { execute, requestBytesOf } from '@torc/commands/execute';
import type { OrderedCommand } from '@torc/commands/plan-runner';
import { beginHint, beginLocal, endHint, endLocal } from '@torc/commands/routing/fast-path';
import { isLevelOfOneNode } from '@torc/commands/routing/levels';
import { CommandPlan, planCommand } from '@torc/commands/routing/plan';
import { MIN_ANNOUNCED_BYTES } from '@torc/ring/peers/message-io';
import type { RouterApi } from '@torc/ring/request';
import type { EngineKey } from '@torc/storage/key';
import type { RespDecoder } from '@torc/wire/resp/decoder';
import type { ServerCommandCall, ServerInfo } from '../admin/server-info.ts';
import { keysOfBufferedCommands, prefetchPipeline } from './connection/pipeline-prefetch.ts';
import type { CrossNodeCommandPipeline } from './ring/cross-node-command-pipeline.ts';

/**
 * Receives a call when a command has to wait, for example for a disk read, and another call when the command can be
 * retried.
 */
export interface CommandWaitAndRetryListener {
  /**
   * Called when a command has to wait. `isUnderWay` is true if the command has already started, and false if it is
   * waiting for the end of CLIENT PAUSE.
   */
  waits(isUnderWay: boolean): void;
  waited(wasUnderWay: boolean): void;
  /** Starts a blocking command. The replies of all earlier commands have been written. */
  blocks(command: BlockingCommand, timeoutMs: number): void;
}

export class Dispatcher {
  /** Whether the next command is waiting for its keys to load, for its own asynchronous work, or for a pause to end. */
  isWaiting = false;
  isUnderWay = false;
  /** The command whose preparation step (its `begin` function) has been called, but which has not been executed yet. */
  begun: Command | undefined;
  /** Whether keys have been prefetched, or a command has been attempted on this node, since `releaseStore`. */
  hasUsedStore = false;
  readonly #call: ServerCommandCall;
  readonly #plan: CommandPlan;
  readonly #server: ServerInfo;
  readonly #decoder: RespDecoder;
  readonly #ring: CrossNodeCommandPipeline;
  readonly #listener: CommandWaitAndRetryListener;
  #local: RouterApi['local'] | undefined;
  /** The next command, from its first wait until it has run or has been forwarded. */
  #waiting: WaitingCall | undefined;
  /** Whether the next command has waited for the memory to forward it. */
  #hasQueued = false;
  #isDeferred = false;
  /** Whether the last command went to another node. The next ones probably do too, and need no keys of this node. */
  #wasForwarded = false;
  readonly #upcomingKeys = (): EngineKey[] => {
    this.#decoder.rewind();
    return keysOfBufferedCommands(this.#decoder, this.#call.db);
  };

  constructor(
    call: ServerCommandCall,
    decoder: RespDecoder,
    ring: CrossNodeCommandPipeline,
    listener: CommandWaitAndRetryListener,
  ) {
    this.#call = call;
    this.#plan = new CommandPlan(call);
    this.#server = call.server;
    this.#decoder = decoder;
    this.#ring = ring;
    this.#listener = listener;
    this.enterRing();
  }

  /** Whether the next command has made an attempt, and continues from its result. */
  get isResuming(): boolean {
    return this.#waiting?.step !== undefined;
  }

  /** See `WaitingCommand.isQueued`. */
  get isQueued(): boolean {
    return this.#waiting?.isQueued === true;
  }

  /**
   * Makes this connection route its commands through partition leaders from now on. Does nothing on a standalone node.
   */
  enterRing(): void {
    this.#local = this.#server.ringHost?.leaders.local;
  }

  /** Prefetches the keys of the buffered commands. Returns the number of commands covered, which is at least 1. */
  prefetch(): number {
    if (this.#wasForwarded) return 1;
    const count = prefetchPipeline(this.#decoder, this.#call);
    if (count > 1) this.hasUsedStore = true;
    return count;
  }

  /** Call after a series of commands. Records their duration, and releases their keys and values. */
  releaseStore(): void {
    this.hasUsedStore = false;
    this.#server.stats.pause();
    this.#call.keyspace.clearPrefetched();
    this.#call.forgetLargeValues();
  }

  /**
   * Looks up the last decoded command in the command table. Returns `undefined` if the lookup has already written a
   * reply, such as an error.
   */
  find(): Command | undefined {
    const table = this.#call.session.isOnSentinelPort ? this.#server.sentinelPortTable : this.#server.table;
    const command = dispatch(this.#call, table, this.begun);
    if (command === undefined) this.forgetWait();
    return command;
  }

  /**
   * Runs a decoded command, and returns whether its reply has been written. Returns false if the command was routed to
   * other nodes, or if it has to wait and will be decoded again later.
   */
  run(command: Command): boolean {
    const call = this.#call;
    if (call.session.lastCommand !== command.name) call.session.lastCommand = command.name;
    if (isBlockingCommand(command) && this.#blocks(command)) return false;
    const { monitors, stats } = this.#server;
    const workedMs = this.#waiting?.workedMs ?? 0;
    stats.begin(command);
    if (!(this.#local === undefined ? this.#runLocally(command) : this.#route(command, this.#local))) return false;
    stats.ran(command, call, workedMs);
    if (monitors.any) monitors.feed(call, command);
    return true;
  }

  /** Starts or postpones a call that may block. Returns false if the call runs as an ordinary command. */
  #blocks(command: BlockingCommand): boolean {
    const timeoutMs = blockingTimeoutMsOf(command, this.#call.args);
    if (timeoutMs === undefined) return false;
    if (this.#ring.any) this.#ring.admit(planCommand(this.#plan, command));
    if (this.#ring.isWaiting) this.#decoder.rewind();
    else if (!this.#isPaused(command)) {
      this.forgetWait();
      if (this.#server.monitors.any) this.#server.monitors.feed(this.#call, command);
      this.hasUsedStore = true;
      this.#listener.blocks(command, timeoutMs);
    }
    return true;
  }

  #route(command: Command, local: RouterApi['local']): boolean {
    const call = this.#call;
    const ring = this.#ring;
    const sizeBytes = requestBytesOf(call, command);
    if (sizeBytes >= MIN_ANNOUNCED_BYTES) call.node.warnOfStall(sizeBytes);
    const plan = planCommand(this.#plan, command);
    const previous = ring.any ? ring.admit(plan) : undefined;
    if (ring.isWaiting) {
      plan.releaseKeys();
      this.#decoder.rewind();
      return false;
    }
    if (plan.route === 'here') return this.#runLocally(command);
    const mayRunHere = plan.hasFastPath && previous === undefined && this.#waiting?.step?.kind !== 'forward';
    if (mayRunHere && beginLocal(plan, local)) return this.#runOnReplica(plan, local, sizeBytes);
    if (this.#server.pauses.isOn && this.#isPaused(command)) return false;
    const mayBeHint = mayRunHere && command.writes && isLevelOfOneNode(plan.level);
    if (mayBeHint && sizeBytes <= call.node.workMemory.largeBytes && beginHint(plan))
      return this.#runAsHint(plan, sizeBytes);
    this.#forward(plan, sizeBytes, previous);
    return false;
  }

  #runOnReplica(plan: CommandPlan, local: RouterApi['local'], sizeBytes: number): boolean {
    const { call, command } = plan;
    call.node.broker.deferEvents();
    const hasRun = this.#runLocally(command);
    call.origin.localScriptAt = undefined;
    const isAnswered = hasRun && endLocal(call, local);
    call.node.broker.endDeferral(isAnswered);
    if (isAnswered) this.#hasQueued = false;
    else if (hasRun) this.#forward(plan, sizeBytes);
    else local.cancel();
    return isAnswered;
  }

  #runAsHint(plan: CommandPlan, sizeBytes: number): boolean {
    const { call, command } = plan;
    call.node.broker.deferEvents();
    const hasRun = this.#runLocally(command);
    const isStored = endHint(plan);
    // A hint causes no keyspace events, whichever node stores it.
    call.node.broker.endDeferral(false);
    if (isStored) this.#hasQueued = false;
    else if (hasRun) this.#forward(plan, sizeBytes);
    return isStored;
  }

  /** Postpones a large command while there is no memory to forward it, and returns whether it did. */
  #waitsForMemory({ command, route }: CommandPlan, sizeBytes: number): boolean {
    const { workMemory } = this.#call.node;
    const step = this.#waiting?.step;
    const work = { stage: workMemory.forwarding, mayWrite: !command.isRead, hasWaited: this.#hasQueued };
    if (route === 'ring' || workMemory.admits(work)) return false;
    this.#hasQueued = true;
    const room = workMemory.waitForRoom(work, sizeBytes);
    this.#postpone({ reason: 'memory', until: room.then(() => (step?.kind === 'forward' ? step : undefined)) });
    return true;
  }

  #runLocally(command: Command): boolean {
    if (this.#server.pauses.isOn && !this.isResuming && this.#isPaused(command)) return false;
    const resumed = this.#waiting;
    if (resumed !== undefined) this.#resetWait();
    this.hasUsedStore = true;
    this.#wasForwarded = false;
    const waiting =
      this.#call.session.tracking?.options.noLoop === true
        ? this.#executeAsWriter(command, resumed)
        : execute(this.#call, command, resumed, this.#upcomingKeys);
    if (waiting === undefined) return true;
    this.#server.monitors.abandon(this.#call.session);
    if (command.begin !== undefined) this.begun = command;
    this.#waitFor(waiting, true);
    return false;
  }

  /** Runs the command of a NOLOOP client, and marks its writes so that this client gets no invalidations for them. */
  #executeAsWriter(command: Command, resumed: WaitingCall | undefined): WaitingCall | undefined {
    const { keyChanges } = this.#call.node;
    keyChanges.localWriter = this.#call.session.id;
    try {
      return execute(this.#call, command, resumed, this.#upcomingKeys);
    } finally {
      keyChanges.localWriter = 0;
    }
  }

  /** Resets the state kept for a waiting command. The connection calls this when it rejects that command itself. */
  forgetWait(): void {
    this.#hasQueued = false;
    if (this.#waiting === undefined) return;
    this.#waiting.cancel();
    this.#resetWait();
  }

  /** Withdraws the waiting command of a connection that has closed. */
  cancel(): void {
    if (this.isWaiting && this.#waiting?.isCancellable !== true) return;
    this.forgetWait();
    if (this.isWaiting) this.#onResume();
  }

  /** Takes the queued command out of its queue until `endDeferral`. It keeps its arrival number. */
  defer(): void {
    this.#waiting?.cancel();
    this.#waiting?.wait({ reason: 'turn' });
    this.#isDeferred = true;
  }

  endDeferral(): void {
    if (this.#isDeferred) this.#waiting?.resume();
  }

  #resetWait(): void {
    this.#waiting = undefined;
    this.begun = undefined;
  }

  #forward(plan: CommandPlan, sizeBytes: number, previous?: OrderedCommand): void {
    const { monitors } = this.#server;
    if (monitors.any) monitors.abandon(this.#call.session);
    if (sizeBytes > this.#call.node.workMemory.largeBytes && this.#waitsForMemory(plan, sizeBytes)) return;
    this.forgetWait();
    const layoutPause = this.#call.ringHost?.leaders.pauseOf(this.#call.db);
    if (layoutPause !== undefined) return this.#postpone({ reason: 'pause', until: layoutPause });
    if (monitors.any) monitors.feed(this.#call, plan.command);
    this.#wasForwarded = true;
    this.#ring.start(plan, sizeBytes, previous);
  }

  #isPaused(command: Command): boolean {
    const pause = this.#server.pauses.waitFor(command);
    if (pause !== undefined) this.#postpone({ reason: 'pause', until: pause });
    return pause !== undefined;
  }

  /** Makes a command wait that has not started. */
  #postpone(wait: CommandWait): void {
    this.#plan.releaseKeys();
    this.#waitFor((this.#waiting ?? this.#call.node.scheduler.newCommand<CommandStep>()).wait(wait), false);
  }

  /** Rewinds the decoder to the start of the command, which is decoded again after its wait. */
  #waitFor(waiting: WaitingCall, isUnderWay: boolean): void {
    this.#decoder.rewind();
    this.#waiting = waiting;
    waiting.onResume = this.#onResume;
    this.isWaiting = true;
    this.isUnderWay = isUnderWay;
    this.#call.session.isPaused = !isUnderWay;
    this.#listener.waits(isUnderWay);
  }

  readonly #onResume = (): void => {
    const { isUnderWay } = this;
    this.#isDeferred = false;
    this.isWaiting = false;
    this.isUnderWay = false;
    this.#call.session.isPaused = false;
    this.#listener.waited(isUnderWay);
  };
}
