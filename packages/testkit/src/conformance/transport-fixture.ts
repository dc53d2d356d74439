/**
 * The test fixture of the transport conformance suite.
 *
 * Throughout a test case, each connection endpoint (`RecordingEndpoint`) checks the order of its callbacks:
 * - `opened` is called once, before any other callback.
 * - `closed` is called once, after all other callbacks.
 * - No callback runs inside a call to the transport, or inside another callback.
 *
 * On a reliable ("calm") network, a connection breaks only when a test case breaks it. Other networks may break
 * connections at random. For those, `expectDelivered` checks weaker conditions: the received messages must be a prefix
 * of those sent, and messages may be missing only if `closed` was called.
 */
import type {
  CloseReason,
  Connection,
  ConnectionHandler,
  ConnectionKind,
  SendResult,
  Transport,
} from '@torc/base/ports/transport';
import {
  type ConformanceCase,
  type Closable,
  expect,
  expectBytesEqual,
  expectEqual,
  pseudoRandomBytes,
  defineCase,
} from './suite.ts';

export interface NodeIdentityOverrides {
  readonly clusterId?: string;
  readonly boot?: number;
  readonly features?: readonly string[];
  /** The node's address. By default it is derived from the node's name. */
  readonly address?: string;
}

export interface TransportWithAddress {
  readonly transport: Transport;
  readonly address: string;
}

export interface TransportFixture extends Closable {
  /** True if no connection breaks unless the test case breaks it. */
  readonly isCalm: boolean;
  /** An address that never has a listener. */
  readonly nowhere: string;
  /**
   * Opens a transport for a node. Its limits are small enough for a test to reach: the send queue holds a few hundred
   * KiB, and a silent connection times out within seconds. An address can be reused once its transport is closed.
   */
  open(node: string, changes?: NodeIdentityOverrides): TransportWithAddress;
  /** Runs the network until the condition holds. Resolves to false if it never does. */
  until(condition: () => boolean): Promise<boolean>;
  /** Lets in-flight events complete, without waiting for timeouts. */
  rest(): Promise<void>;
  /** Breaks all connections. */
  reset(): void;
  /** Silently blocks all traffic in both directions until `release`. */
  hold(): void;
  release(): void;
}

export type ConnectionHandlerHooks = Partial<ConnectionHandler>;

/** One end of a connection, which records its callbacks for a case to inspect. */
export class RecordingEndpoint implements ConnectionHandler {
  readonly messages: Uint8Array[] = [];
  readonly reasons: CloseReason[] = [];
  opens = 0;
  drains = 0;
  hooks: ConnectionHandlerHooks = {};
  readonly #world: TransportHarness;
  #connection: Connection | undefined;

  constructor(world: TransportHarness) {
    this.#world = world;
  }

  get connection(): Connection {
    expect(this.#connection !== undefined, 'a callback came before the connection was there');
    return this.#connection;
  }

  get isOpen(): boolean {
    return this.opens > 0 && this.reasons.length === 0;
  }

  get isClosed(): boolean {
    return this.reasons.length > 0;
  }

  attach(connection: Connection): this {
    this.#connection = connection;
    return this;
  }

  send(message: Uint8Array, isHeld = false): SendResult {
    const result = this.#world.call(() => this.connection.send(message, 0, message.length, isHeld));
    expect(['sent', 'slow', 'refused'].includes(result), `send answered ${result}`);
    return result;
  }

  push(): void {
    this.#world.call(() => this.connection.push?.());
  }

  close(): void {
    this.#world.call(() => this.connection.close());
  }

  opened(): void {
    this.#checkCallbackOrder('opened', this.opens === 0 && this.reasons.length === 0);
    this.opens++;
    this.#world.callback(() => this.hooks.opened?.());
  }

  received(bytes: Uint8Array, start: number, end: number): void {
    this.#checkCallbackOrder('received', this.isOpen);
    this.messages.push(bytes.slice(start, end));
    this.#world.callback(() => this.hooks.received?.(bytes, start, end));
  }

  drained(): void {
    this.#checkCallbackOrder('drained', this.isOpen);
    this.drains++;
    this.#world.callback(() => this.hooks.drained?.());
  }

  closed(reason: CloseReason): void {
    this.#checkCallbackOrder('closed', this.reasons.length === 0);
    this.reasons.push(reason);
    this.#world.callback(() => this.hooks.closed?.(reason));
  }

  #checkCallbackOrder(what: string, mayCome: boolean): void {
    if (!mayCome) this.#world.addViolation(`${what} after ${this.opens} opened and ${this.reasons.length} closed`);
  }
}

export class TransportHarness {
  readonly fixture: TransportFixture;
  readonly #violations: string[] = [];
  #calls = 0;
  #callbacks = 0;

  constructor(fixture: TransportFixture) {
    this.fixture = fixture;
  }

  /** Listens on the node's transport (`place`). Accepted connections are appended to the returned array. */
  listen(place: TransportWithAddress, prepare: (end: RecordingEndpoint) => void = () => {}): RecordingEndpoint[] {
    const taken: RecordingEndpoint[] = [];
    this.call(() =>
      place.transport.listen((connection) => {
        if (connection.peer === undefined) this.addViolation('accept came before the peer was known');
        const end = new RecordingEndpoint(this).attach(connection);
        taken.push(end);
        this.callback(() => prepare(end));
        return end;
      }),
    );
    return taken;
  }

  dial(
    from: TransportWithAddress,
    address: string,
    kind: ConnectionKind = 'urgent',
    hooks: ConnectionHandlerHooks = {},
  ): RecordingEndpoint {
    const end = new RecordingEndpoint(this);
    end.hooks = hooks;
    return end.attach(this.call(() => from.transport.connect(address, kind, end)));
  }

  /** Opens two nodes and a connection between them. `near` is the end that dialed. */
  async pair(kind: ConnectionKind = 'urgent'): Promise<{
    a: TransportWithAddress;
    b: TransportWithAddress;
    near: RecordingEndpoint;
    far: RecordingEndpoint;
    taken: RecordingEndpoint[];
  }> {
    const [a, b] = [this.fixture.open('a'), this.fixture.open('b')];
    const taken = this.listen(b);
    const near = this.dial(a, b.address, kind);
    await this.expectSoon(() => near.isOpen && taken.length === 1 && taken[0]?.isOpen === true, 'both ends are open');
    return { a, b, near, far: taken[0] as RecordingEndpoint, taken };
  }

  async expectSoon(condition: () => boolean, what: string): Promise<void> {
    expect(await this.fixture.until(condition), `timed out waiting until ${what}`);
  }

  /**
   * Asserts that the connection endpoint `end` receives all messages in `sent`, in order. If the network breaks
   * connections at random, it is enough that `end` receives a prefix of them and the connection then closes.
   */
  async expectDelivered(end: RecordingEndpoint, sent: readonly Uint8Array[], what: string): Promise<void> {
    await this.expectSoon(() => end.messages.length >= sent.length || end.isClosed, `${what} arrived`);
    expectReceivedIsPrefixOfSent(end, sent, what);
    if (this.fixture.isCalm) expectEqual(end.messages.length, sent.length, `${what}: messages`);
  }

  /** Runs a call to the transport, and checks that no connection callback fires before that call returns. */
  call<T>(call: () => T): T {
    this.#calls++;
    try {
      return call();
    } finally {
      this.#calls--;
    }
  }

  callback(run: () => void): void {
    if (this.#calls > 0) this.addViolation('a callback came inside a call');
    if (this.#callbacks > 0) this.addViolation('a callback came inside another');
    this.#callbacks++;
    try {
      run();
    } finally {
      this.#callbacks--;
    }
  }

  addViolation(what: string): void {
    this.#violations.push(what);
  }

  async expectNoViolations(): Promise<void> {
    await this.fixture.rest();
    expectEqual(this.#violations.join('; '), '', 'the contract, meanwhile');
  }
}

export function defineTransportTestCase(
  name: string,
  body: (world: TransportHarness) => Promise<void>,
): ConformanceCase<TransportFixture> {
  return defineCase<TransportFixture>(name, async (fixture) => {
    const world = new TransportHarness(fixture);
    await body(world);
    await world.expectNoViolations();
  });
}

/** Asserts that the received messages are a prefix of `sent`. */
export function expectReceivedIsPrefixOfSent(end: RecordingEndpoint, sent: readonly Uint8Array[], what: string): void {
  expect(end.messages.length <= sent.length, `${what}: ${end.messages.length} messages of ${sent.length}`);
  end.messages.forEach((message, i) => expectBytesEqual(message, sent[i] as Uint8Array, `${what}: message ${i}`));
}

/** Generates distinct messages of varying lengths. */
export function messages(count: number, maxBytes: number = 300, seed: number = 1): Uint8Array[] {
  return Array.from({ length: count }, (_, i) => {
    const message = pseudoRandomBytes(4 + ((i * 37) % Math.max(1, maxBytes - 3)), seed * 1000 + i + 1);
    message.set([i & 0xff, (i >>> 8) & 0xff, (i >>> 16) & 0xff, seed]);
    return message;
  });
}
