/** A change of the function libraries succeeds only if a majority of the nodes has stored it. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { Libraries, type Library } from '@torc/commands/scripting/libraries';
import { SharedDocumentExchange } from '@torc/ring/documents/shared-document-exchange';
import { PeerHandlers } from '@torc/ring/peers/peer-handlers';
import { PeerProtocols } from '@torc/ring/peers/peer-protocols';
import { SimClock } from '@torc/sim/clock';
import { SimDisk } from '@torc/sim/disk/disk';
import { SimRandom } from '@torc/sim/random';
import { Scheduler } from '@torc/sim/scheduler';

/** A `silent` node is connected, but does not reply. An `embedded` one keeps no libraries. */
type State = 'up' | 'down' | 'silent' | 'disk-full' | 'embedded';

/** Nodes that exchange libraries. Time passes only while a test waits, so no retry repairs anything in between. */
class Ring {
  readonly states: State[];
  readonly #scheduler = new Scheduler();
  readonly #clock = new SimClock(this.#scheduler, { wallStartMs: 1_000_000 });
  readonly #nodes: readonly { readonly libraries: Libraries; readonly handlers: PeerHandlers }[];

  constructor(...states: State[]) {
    this.states = states;
    this.#nodes = states.map((_, actor) => this.#start(actor));
  }

  /** Resolves with `OK` or the error reply. */
  change(actor: number, change: (libraries: Libraries) => Promise<void>): Promise<string> {
    const changed = change(this.#nodes[actor]?.libraries as Libraries);
    return this.#scheduler.settle(changed.then(() => 'OK', String));
  }

  /** The sources that each node has. */
  get sources(): string[] {
    return this.#nodes.map(({ libraries }) => libraries.all.map(({ source }) => source).join());
  }

  #start(actor: number): { libraries: Libraries; handlers: PeerHandlers } {
    const { states } = this;
    const handlers = new PeerHandlers();
    const disk = new SimDisk({ clock: this.#clock, random: new SimRandom(actor) });
    Object.defineProperty(disk, 'capacityBytes', { get: () => (states[actor] === 'disk-full' ? 0 : Infinity) });
    const libraries = new Libraries({
      // Each node's clock is a minute behind that of the node before it.
      wallMs: () => this.#clock.wallMs() - actor * 60_000,
      disk,
    });
    const exchange = new SharedDocumentExchange({
      clock: this.#clock,
      peers: {
        handlers,
        protocols: new PeerProtocols(),
        isConnected: (to) => states[to] !== 'down',
        hasFeature: (to) => states[to] !== 'down' && states[to] !== 'embedded',
        ask: async (to, ask) => {
          assert.ok(ask.kind === 'merge-functions');
          if (states[to] === 'silent') return 'timed-out';
          const peer = this.#nodes[to]?.handlers as PeerHandlers;
          return { ...(await peer.serve(actor, { ...ask, id: 1, stamp: 0, remainingMs: 0 }, 0)), id: 0, stamp: 0 };
        },
      },
      actor,
      votes: () => new Map(states.map((_, one) => [one, 1])),
      others: () => [...states.keys()].filter((other) => other !== actor),
      replica: libraries.document,
    });
    void libraries.join(exchange);
    return { libraries, handlers };
  }
}

function library(source: string): Library {
  return { name: 'lib', source, functions: [] };
}

const loadOld = (libraries: Libraries): Promise<void> => libraries.load(library('old'), false);

const CHANGES: readonly [name: string, change: (libraries: Libraries) => Promise<void>, result: string][] = [
  ['LOAD', (libraries) => libraries.load(library('new'), true), 'new'],
  ['RESTORE', (libraries) => libraries.restore([library('new')], 'flush'), 'new'],
  ['DELETE', (libraries) => libraries.delete('lib'), ''],
  ['FLUSH', (libraries) => libraries.flush(), ''],
];

for (const [name, change, result] of CHANGES) {
  /** Returns a ring whose nodes all have the old library, and are now in the given states. */
  async function ringOf(...states: State[]): Promise<Ring> {
    const ring = new Ring(...states.map((): State => 'up'));
    assert.equal(await ring.change(0, loadOld), 'OK');
    ring.states.splice(0, states.length, ...states);
    return ring;
  }

  describe(`FUNCTION ${name}`, () => {
    test('succeeds with a majority', async () => {
      const ring = await ringOf('up', 'up', 'up', 'down', 'silent');
      assert.equal(await ring.change(0, change), 'OK');
      assert.deepEqual(ring.sources, [result, result, result, 'old', 'old']);
    });

    test('changes nothing if only half of the nodes reply', async () => {
      const ring = await ringOf('up', 'up', 'down', 'silent');
      assert.match(await ring.change(0, change), /UNAVAILABLE/);
      assert.deepEqual(ring.sources, ['old', 'old', 'old', 'old']);
    });

    test('has an unknown outcome if a majority replies, but cannot store the change', async () => {
      const ring = await ringOf('up', 'disk-full', 'down');
      assert.match(await ring.change(0, change), /UNKNOWN/);
    });

    test("wins over an earlier change that its node missed, even if that node's clock is behind", async () => {
      const ring = new Ring('up', 'up', 'down');
      assert.equal(await ring.change(0, loadOld), 'OK');
      ring.states.splice(0, 3, 'down', 'up', 'up');
      assert.equal(await ring.change(2, change), 'OK');
      assert.deepEqual(ring.sources, ['old', result, result]);
    });
  });
}

test('the majority needed for FUNCTION LOAD excludes embedded members, which store no libraries', async () => {
  assert.equal(await new Ring('up', 'embedded', 'embedded').change(0, loadOld), 'OK');
  assert.match(await new Ring('up', 'embedded', 'down').change(0, loadOld), /UNAVAILABLE/);
});
