/**
 * One end of a simulated connection.
 *
 * 1. `#state` is the connection's state in the host's kernel. The application's handler learns of changes later,
 *    through a queue of callbacks (`Inbox`).
 * 2. An end that breaks sends the other end a single reset packet, which may be lost. The other end is then half-open
 *    until a keepalive probe, its own next message or its idle timeout reveals the break (see
 *    `scheduleFailureDetection`).
 * 3. `closed` is always the last callback in the queue. After a local `close` it is also the only one.
 */
import { assert } from '@torc/base/assert';
import type { Timer } from '@torc/base/ports/clock';
import type {
  CloseReason,
  Connection,
  ConnectionHandler,
  ConnectionKind,
  PeerIdentity,
  SendResult,
} from '@torc/base/ports/transport';
import type { SimClock } from '../clock.ts';
import type { SimRandom } from '../random.ts';
import type { Host, NetworkPath } from './path.ts';
import { Pipe } from './pipe.ts';
import { MESSAGE_OVERHEAD_BYTES, type NetworkSettings } from './settings.ts';

const MAX_PREFIX_BYTES = 7;

/** The services of the network and the transport that one end of a connection uses. */
export interface SimConnectionDependencies {
  readonly settings: NetworkSettings;
  readonly clock: SimClock;
  /**
   * Adds an event to the network trace. `text` returns the event's description, and is called only if tracing is
   * enabled.
   */
  trace(text: () => string): void;
  countMessage(): void;
  /** Removes the connection from the transport, once its handler is notified of the close. */
  forget(connection: SimConnection): void;
}

export interface SimConnectionOptions {
  readonly owner: SimConnectionDependencies;
  readonly kind: ConnectionKind;
  /** A stable name for traces, unique within the network. */
  readonly name: string;
  readonly random: SimRandom;
  readonly out: NetworkPath;
  readonly back: NetworkPath;
  readonly isDialer: boolean;
  /** Called when this end's handshake message reaches the other host. */
  greeted(): void;
}

/** A scheduled failure of this end, and its reason. */
interface ScheduledFailure {
  readonly reason: 'timed-out' | 'reset';
  readonly timer: Timer;
}

export class SimConnection implements Connection {
  readonly kind: ConnectionKind;
  /** The other end, once the handshake has created it. */
  other: SimConnection | undefined;
  readonly #parts: SimConnectionOptions;
  readonly #pipe: Pipe;
  readonly #inbox: Inbox;
  #handler: ConnectionHandler | undefined;
  #state: 'dialing' | 'open' | 'closing' | 'ended' = 'dialing';
  #peer: PeerIdentity | undefined;
  #isFlushing = false;
  #owesDrained = false;
  #isClosedHere = false;
  #failure: ScheduledFailure | undefined;
  #dialLimit: Timer | undefined;

  constructor(parts: SimConnectionOptions, handler?: ConnectionHandler) {
    const { owner, kind, random, out, back } = parts;
    this.#parts = parts;
    this.kind = kind;
    this.#handler = handler;
    this.#inbox = new Inbox(owner.clock);
    this.#pipe = new Pipe({
      path: out,
      back,
      settings: owner.settings,
      random,
      ends: {
        isBulk: kind === 'bulk',
        mayFlow: () => this.#state === 'open' || this.#state === 'closing',
        flowed: () => this.#flowed(),
        greeted: () => parts.greeted(),
        arrived: (message) => this.other?.arrive(message) ?? false,
        closeArrived: () => this.other?.end('closed'),
        closeAcknowledged: () => this.end('closed'),
        refused: () => this.break(this.#state === 'dialing' ? 'refused' : 'reset'),
      },
    });
  }

  get name(): string {
    return this.#parts.name;
  }

  get peer(): PeerIdentity | undefined {
    return this.#peer;
  }

  get queuedBytes(): number {
    return this.#pipe.queuedBytes;
  }

  get partialBytes(): number {
    return this.other === undefined ? 0 : this.other.#pipe.partialBytes;
  }

  get nearHost(): Host {
    return this.#parts.out.from;
  }

  get farHost(): Host {
    return this.#parts.out.to;
  }

  /** True for the end that connected, false for the end that accepted. */
  get isDialer(): boolean {
    return this.#parts.isDialer;
  }

  get hasEnded(): boolean {
    return this.#state === 'ended';
  }

  send(bytes: Uint8Array, start: number, end: number, isHeld = false): SendResult {
    assert(
      Number.isInteger(start) && Number.isInteger(end) && start >= 0 && start <= end && end <= bytes.length,
      'connection.send: a range inside its buffer',
    );
    const { limits } = this.#parts.owner.settings;
    const length = end - start;
    if (this.#state === 'closing' || this.#state === 'ended' || length > limits.messageBytes) return 'refused';
    if (this.#pipe.queuedBytes + length + MESSAGE_OVERHEAD_BYTES > limits.queueBytes) {
      this.#owesDrained = true;
      return 'refused';
    }
    this.#pipe.push(bytes.slice(start, end));
    this.#parts.owner.countMessage();
    if (!isHeld) this.#flushSoon();
    if (this.#pipe.queuedBytes < limits.highWaterBytes) return 'sent';
    this.#owesDrained = true;
    return 'slow';
  }

  push(isImmediate = false): void {
    const { clock } = this.#parts.owner;
    const isBlocked = clock.monotonicMs() > clock.scheduler.nowMs();
    if (isImmediate && this.#state === 'open' && !isBlocked) this.#pipe.flow();
    else if (this.#state !== 'ended') this.#flushSoon();
  }

  close(): void {
    if (this.#isClosedHere) return;
    this.#isClosedHere = true;
    this.#inbox.clear();
    if (this.#state === 'ended') {
      this.#notifyClosed('closed');
    } else if (this.#state === 'dialing') {
      this.break('closed');
    } else {
      this.#state = 'closing';
      this.#pipe.queueClose();
      this.#flushSoon();
    }
  }

  /** Starts the connect timeout on the dialing end. */
  dial(): void {
    const { clock, settings } = this.#parts.owner;
    this.#dialLimit = clock.setTimer(settings.limits.connectMs, () => this.break('timed-out'));
  }

  /** Sends this end's handshake message, after the other host has answered the initial packet (like a TCP SYN). */
  sendHandshake(): void {
    if (this.#state === 'dialing') this.#pipe.flow();
  }

  /** Opens the dialing end, after the peer's handshake message has arrived. */
  open(peer: PeerIdentity): void {
    if (this.#state !== 'dialing') return;
    this.#becomeOpen(peer);
    this.#inbox.push(() => this.#handler?.opened());
  }

  /**
   * Opens the server side of the connection. Queues a first callback, which calls `accept` to obtain the connection's
   * handler.
   */
  openAccepted(peer: PeerIdentity, accept: (connection: Connection) => ConnectionHandler): void {
    this.#becomeOpen(peer);
    this.#inbox.push(() => {
      this.#handler = accept(this);
      if (this.#isClosedHere) return;
      this.#handler.opened();
    });
    this.#pipe.flow();
  }

  /** Queues a message for this end's handler. Returns false if this end has already closed. */
  arrive(message: Uint8Array): boolean {
    if (this.#state === 'ended') return false;
    if (this.#state !== 'open') return true;
    const { owner, random } = this.#parts;
    owner.trace(() => `${this.name} got ${message.length}`);
    this.#inbox.push(() => {
      if (this.#handler !== undefined) handOver(this.#handler, message);
    });
    // Inject a random connection reset, but only after the message has been queued for delivery. Dropping the message
    // instead could leave a gap in the stream, because later messages may arrive before the reset does.
    if (random.chance(owner.settings.cruelty.resets)) this.injectReset();
    return true;
  }

  /** Closes this end without notifying the other. */
  end(reason: CloseReason, refusedPeer?: PeerIdentity): void {
    if (this.#state === 'ended') return;
    this.#leave();
    const heard = this.#isClosedHere ? 'closed' : reason;
    this.#parts.owner.trace(() => `${this.name} closed ${heard}`);
    this.#notifyClosed(heard, refusedPeer);
  }

  /** Closes this end, and sends the other a reset, which may be lost. */
  break(reason: CloseReason): void {
    if (this.#state === 'ended') return;
    this.end(reason);
    this.sendReset();
  }

  /** Breaks the connection in the network. Each end detects the break independently, and one may do so late. */
  injectReset(): void {
    const { random, owner, out } = this.#parts;
    const { other } = this;
    const halfOpen = other !== undefined && random.chance(owner.settings.cruelty.halfOpen);
    const first = halfOpen && random.chance(0.5) ? other : this;
    owner.trace(() => `${first.name} struck${halfOpen ? ', half-open' : ''}`);
    const soon = (end: SimConnection): void => {
      const { scheduler } = owner.clock;
      scheduler.at(scheduler.nowMs() + out.latencyMs() * random.fraction(), () => {
        end.end('reset');
        end.other?.scheduleFailureDetection();
      });
    };
    soon(first);
    if (!halfOpen && other !== undefined) soon(other);
  }

  /** Closes this end because its process died. The handler gets no further callbacks. */
  die(): void {
    this.#handler = undefined;
    this.#inbox.clear();
    this.#leave();
  }

  /** Sends a single reset packet, without retransmission. It closes the other end unless it is lost. */
  sendReset(delayMs: number = 0): void {
    const { other } = this;
    // The other end might not exist yet when the reset packet arrives. It is then reset later, when it sends its first
    // message to this closed end.
    this.#parts.out.transmit(
      {
        isWanted: () => true,
        isRetransmitted: () => false,
        land: () => (other ?? this.other)?.end('reset'),
      },
      delayMs,
    );
  }

  /**
   * Decides how this end will notice that the connection is broken, by a timeout or by a reset, and schedules that
   * event. Called whenever the network path or the other end changes state.
   */
  scheduleFailureDetection(): void {
    if (this.#state !== 'open' && this.#state !== 'closing') return;
    const reason = this.#failureReason();
    if (reason === this.#failure?.reason) return;
    this.#failure?.timer.cancel();
    this.#failure = undefined;
    if (reason === undefined) return;
    const { owner, random } = this.#parts;
    const { limits, probeMs, cruelty } = owner.settings;
    const isLate = reason === 'reset' && random.chance(cruelty.halfOpen);
    const afterMs =
      reason === 'timed-out'
        ? limits.silenceMs * (1 + random.fraction() / 4)
        : (isLate ? limits.silenceMs : probeMs) * random.fraction();
    const { scheduler } = owner.clock;
    this.#failure = { reason, timer: scheduler.at(scheduler.nowMs() + afterMs, () => this.break(reason)) };
  }

  #failureReason(): ScheduledFailure['reason'] | undefined {
    const { out, back } = this.#parts;
    if (out.obstacle === 'refuse') return 'reset';
    if (back.isSilent) return 'timed-out';
    // If the other end has closed and its host is reachable, that host answers with a reset.
    if (this.other?.hasEnded === true && !out.isSilent && out.obstacle === undefined) return 'reset';
    return undefined;
  }

  #becomeOpen(peer: PeerIdentity): void {
    this.#dialLimit?.cancel();
    this.#state = 'open';
    this.#peer = peer;
    this.#parts.owner.trace(() => `${this.name} open to ${peer.node} boot ${peer.boot}`);
    this.scheduleFailureDetection();
    this.#flushSoon();
  }

  #leave(): void {
    this.#state = 'ended';
    this.#dialLimit?.cancel();
    this.#failure?.timer.cancel();
    this.#failure = undefined;
    this.#pipe.sever();
  }

  #notifyClosed(reason: CloseReason, refusedPeer?: PeerIdentity): void {
    this.#inbox.push(() => {
      this.#isClosedHere = true;
      this.#parts.owner.forget(this);
      this.#handler?.closed(reason, refusedPeer);
    });
  }

  /**
   * Schedules the queued messages to be sent together, after the current event-loop turn. If the node's event loop is
   * blocked, they are sent when the block ends.
   */
  #flushSoon(): void {
    if (this.#isFlushing) return;
    this.#isFlushing = true;
    this.#parts.owner.clock.setTimer(0, () => {
      this.#isFlushing = false;
      if (this.#state === 'open' || this.#state === 'closing') this.#pipe.flow();
    });
  }

  #flowed(): void {
    const { highWaterBytes } = this.#parts.owner.settings.limits;
    if (!this.#owesDrained || this.#state !== 'open' || this.#pipe.queuedBytes > highWaterBytes / 2) return;
    this.#owesDrained = false;
    this.#inbox.push(() => this.#handler?.drained());
  }
}

/**
 * The queue of a connection's pending handler callbacks. Each callback runs from a timer on the node's simulated clock.
 * So it runs late if the node's event loop is blocked, and never if the node is killed. Each timer takes the oldest
 * callback from the queue. This keeps the callbacks in order even if the timers are reordered, which can happen when
 * the event loop stays blocked for longer than first scheduled.
 */
class Inbox {
  readonly #clock: SimClock;
  #calls: (() => void)[] = [];

  constructor(clock: SimClock) {
    this.#clock = clock;
  }

  push(call: () => void): void {
    this.#calls.push(call);
    this.#clock.setTimer(0, () => this.#calls.shift()?.());
  }

  /** Drops the pending callbacks. Callbacks added afterwards still run. */
  clear(): void {
    this.#calls = [];
  }
}

/**
 * Delivers a message in a padded buffer, and overwrites the buffer afterwards. This exposes handlers that retain the
 * buffer or assume offset 0.
 */
function handOver(handler: ConnectionHandler, message: Uint8Array): void {
  const start = message.length % (MAX_PREFIX_BYTES + 1);
  const buffer = new Uint8Array(start + message.length + 1).fill(0xa5);
  buffer.set(message, start);
  try {
    handler.received(buffer, start, start + message.length);
  } finally {
    buffer.fill(0xdb);
  }
}
