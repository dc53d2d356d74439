/** TORC.FEED READ with BLOCK, on a standalone node and through every member of a ring. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorReply, type Reply, ReplyReader } from '@torc/testkit/clients/reply-reader';
import { SimRing, type SimRingOptions } from '@torc/testkit/sim-ring';
import { encodeCommands, PlainClient } from '../../support/simulated-server/plain-client.ts';
import { RespWorld } from '../../support/simulated-server/resp-world.ts';

/** Far below the intervals at which waits are renewed, and at which a node reads the feed without a wake-up. */
const PROMPT_MS = 60;
const NODES = ['n1', 'n2', 'n3'];

interface Connection {
  readonly replies: readonly string[];
  close(): void;
}

interface Servers {
  readonly open: (id: string, commands: string[]) => Connection;
  readonly pass: (ms: number) => Promise<unknown>;
}

class Feed {
  cursor = '';
  readonly open: Servers['open'];
  readonly pass: Servers['pass'];

  constructor({ open, pass }: Servers) {
    this.open = open;
    this.pass = pass;
  }

  async start(keepSeconds = 3600): Promise<this> {
    this.cursor = await this.ask('n1', `TORC.FEED START KEEP ${keepSeconds}`, 'TORC.FEED CURSOR');
    return this;
  }

  /** Returns the last reply. */
  async ask(id: string, ...commands: string[]): Promise<string> {
    const connection = this.open(id, commands);
    for (let ms = 0; connection.replies.length < commands.length; ms += 5) {
      assert.ok(ms < 20_000, `no reply to ${commands.join()}`);
      await this.pass(5);
    }
    connection.close();
    return connection.replies.at(-1) as string;
  }

  async wait(id: string, options = 'BLOCK 0', ...before: string[]): Promise<Connection> {
    const connection = this.open(id, [...before, `TORC.FEED READ ${this.cursor} ${options}`]);
    await this.pass(PROMPT_MS);
    return {
      close: () => connection.close(),
      get replies() {
        return connection.replies.slice(before.length);
      },
    };
  }

  /** Returns the flag `current` and the changes, the code of an error, or `waits`. It keeps the reply's cursor. */
  outcome({ replies: [reply] }: Connection): string {
    if (reply === undefined) return 'waits';
    const [first = '', ...words] = reply.match(/[^\s[\],"]+/g) ?? [];
    if (!reply.startsWith('[')) return first.replace(/^-/, '');
    this.cursor = first;
    return words.join(' ');
  }

  async write(id: string, ...commands: string[]): Promise<void> {
    await this.ask(id, ...commands);
    await this.pass(PROMPT_MS);
  }
}

async function standalone(): Promise<Feed> {
  const world = await RespWorld.open({ hasLedger: false });
  const open = (_id: string, commands: string[]): Connection => {
    const client = new PlainClient(world);
    client.send(...commands);
    return { replies: client.replies, close: () => client.socket.destroy() };
  };
  return new Feed({ open, pass: (ms) => world.scheduler.runUntil(() => false, ms) });
}

async function onRing(options: SimRingOptions): Promise<Feed & { ring: SimRing }> {
  const ring = await SimRing.start({ partitionBits: 3, hasFixedLatency: true, startupMs: 10_000, ...options });
  const open = (id: string, commands: string[]): Connection => {
    const [reader, replies] = [new ReplyReader(), [] as string[]];
    const socket = ring.openSocket(id, (bytes) => {
      reader.push(Buffer.from(bytes));
      for (let reply = reader.next(); reply !== undefined; reply = reader.next()) replies.push(shown(reply));
    });
    socket.receive(encodeCommands(commands));
    return { replies, close: () => void socket.emit('end') };
  };
  return Object.assign(new Feed({ open, pass: (ms) => ring.world.pass(ms) }), { ring });
}

function shown(reply: Reply): string {
  if (reply instanceof ErrorReply) return reply.message;
  return Array.isArray(reply) ? `[${reply.map(shown).join()}]` : (reply as Buffer | string | number).toString();
}

const LAYOUTS = { unsharded: () => onRing({}), sharded: () => onRing({ unsharded: [] }) };

for (const [name, create] of Object.entries({ standalone, ...LAYOUTS })) {
  test(`a reader waits for a key with its prefix, and gets it at once: ${name}`, async () => {
    const feed = await (await create()).start();
    for (const [round, writer] of NODES.entries()) {
      const readers = [];
      for (const id of NODES) readers.push(await feed.wait(id, 'PREFIX a BLOCK 0'));
      await feed.write(writer, `SET b${round} v`);
      for (const reader of readers) assert.equal(feed.outcome(reader), 'waits');
      await feed.write(writer, `SET a${round} v`);
      for (const reader of readers) assert.equal(feed.outcome(reader), `1 write a${round}`);
    }
    await feed.ask('n1', 'SET a v PX 500');
    assert.equal(feed.outcome(await feed.wait('n2', 'PREFIX a BLOCK 0')), '1 write a');
    const reader = await feed.wait('n2', 'PREFIX a BLOCK 0');
    await feed.pass(3000);
    assert.equal(feed.outcome(reader), '1 expiry a');
  });

  test(`a wait ends with its timeout, CLIENT UNBLOCK, a disconnect or the feed: ${name}`, async () => {
    const feed = await (await create()).start();
    const timed = await feed.wait('n2', 'BLOCK 300');
    assert.equal(feed.outcome(timed), 'waits');
    await feed.pass(300);
    assert.equal(feed.outcome(timed), '1');
    for (const [how, expected] of Object.entries({ TIMEOUT: '1', ERROR: 'UNBLOCKED' })) {
      const reader = await feed.wait('n2');
      const [, id] = /id=(\d+) .*flags=b/.exec(await feed.ask('n2', 'CLIENT LIST')) ?? [];
      await feed.write('n2', `CLIENT UNBLOCK ${id} ${how}`);
      assert.equal(feed.outcome(reader), expected);
    }
    const [closed, last] = [await feed.wait('n2'), await feed.wait('n2')];
    closed.close();
    await feed.pass(PROMPT_MS);
    assert.match(await feed.ask('n2', 'INFO clients'), /blocked_clients:1\b/);
    await feed.write('n1', 'TORC.FEED STOP');
    assert.deepEqual([feed.outcome(closed), feed.outcome(last)], ['waits', 'NOFEED']);
    await feed.ask('n1', 'TORC.FEED START');
    assert.equal(feed.outcome(await feed.wait('n2')), 'RESYNC');
    await feed.start();
    const again = await feed.wait('n2');
    await feed.write('n1', 'SET k v');
    assert.equal(feed.outcome(again), '1 write k');
  });

  test(`other keys do not take a waiting reader out of the retention: ${name}`, async () => {
    const feed = await (await create()).start(2);
    const [timed, endless] = [await feed.wait('n2', 'PREFIX a BLOCK 8000'), await feed.wait('n3', 'PREFIX a BLOCK 0')];
    for (let n = 0; timed.replies.length === 0; n += 1) await feed.write('n1', `SET b${n} v`);
    assert.equal(feed.outcome(timed), '1');
    const next = await feed.wait('n1', 'PREFIX a BLOCK 0');
    await feed.write('n1', 'SET a v');
    assert.deepEqual([feed.outcome(endless), feed.outcome(next)], ['1 write a', '1 write a']);
  });

  test(`every node reports a reader's lag for up to a minute, and none for an idle reader: ${name}`, async () => {
    const feed = await (await create()).start();
    const lag = async (): Promise<number> =>
      Number(/lag-seconds\D+(\d+)/.exec(await feed.ask('n3', 'TORC.FEED INFO'))?.[1]);
    await feed.wait('n1', 'PREFIX a BLOCK 0');
    await feed.write('n1', 'SET b v');
    await feed.pass(20_000);
    assert.equal(await lag(), 0);
    await feed.ask('n2', `TORC.FEED READ ${feed.cursor}`);
    assert.ok(Math.abs((await lag()) - 20) <= 1);
    await feed.pass(60_000);
    assert.equal(await lag(), 0);
  });

  test(`a waiting reader gets only the keys that it may read when they change: ${name}`, async () => {
    const feed = await (await create()).start();
    const waitAsUser = (): Promise<Connection> => feed.wait('n1', 'BLOCK 0', 'AUTH app x');
    await feed.ask('n1', 'ACL SETUSER app on nopass +@read ~a*');
    const reader = await waitAsUser();
    await feed.write('n2', 'SET hidden v');
    assert.equal(feed.outcome(reader), 'waits');
    await feed.write('n2', 'SET a v');
    assert.equal(feed.outcome(reader), '1 write a');
    for (const [rules, expected] of Object.entries({ '-@read': 'NOPERM', 'resetkeys ~b*': 'RESYNC' })) {
      const revoked = await waitAsUser();
      await feed.write('n1', `ACL SETUSER app ${rules}`, 'SET a w', 'SET b w');
      assert.equal(feed.outcome(revoked), expected);
      await feed.ask('n1', 'ACL SETUSER app +@read resetkeys ~a*');
      await feed.start();
    }
  });
}

test('BLOCK is validated, and does not wait with a bad cursor, in a transaction or in a script', async () => {
  const feed = await (await standalone()).start();
  const read = `TORC.FEED READ ${feed.cursor}`;
  for (const options of [
    'BLOCK',
    'BLOCK -1',
    'BLOCK x',
    'BLOCK 1.5',
    'BLOCK 0 BLOCK 0',
    'BLOCK 0 COUNT 0',
    'BLOCK 0 X',
  ])
    assert.match(await feed.ask('n1', `${read} ${options}`), /^-?ERR/, options);
  assert.match(await feed.ask('n1', 'TORC.FEED READ x BLOCK 0'), /ERR invalid cursor/);
  assert.match(await feed.ask('n1', 'MULTI', `${read} BLOCK 0`), /not allowed inside a transaction/);
  const script = `EVAL return(redis.call('torc.feed','read',ARGV[1],'block',0)) 0 ${feed.cursor}`;
  assert.match(await feed.ask('n1', script), /not allowed from script/);
  assert.equal(feed.outcome(await feed.wait('n1', 'PREFIX block LABEL 0')), '1');
});

test('readers share the reads of their node, also if they have other prefixes', async () => {
  const feed = await (await LAYOUTS.sharded()).start();
  const { feeds } = feed.ring.node('n1').node;
  const readers = [];
  for (let n = 0; n < 50; n += 1) readers.push(await feed.wait('n2', `PREFIX k${n}: BLOCK 0`));
  const read = test.mock.method(feeds, 'read');
  await feed.pass(10_000);
  await feed.write('n1', 'SET k7:a v');
  assert.ok(read.mock.callCount() <= 4, `${read.mock.callCount()} reads`);
  assert.deepEqual(
    readers.map((reader) => feed.outcome(reader)).filter((outcome) => outcome !== 'waits'),
    ['1 write k7:a'],
  );
});

for (const [layout, create] of Object.entries(LAYOUTS)) {
  test(`a reader keeps waiting through a failover, a hand-over and a change of the layout: ${layout}`, async () => {
    const feed = await (await create()).start();
    const { ring } = feed;
    const first = ring.leader('k') as string;
    const [at = ''] = NODES.filter((id) => id !== first);
    const events = [
      async () => ring.sim(first).crash('process'),
      () => ring.startNode(first),
      () => ring.stopNode(first),
      () => ring.startNode(first),
      () => feed.ask(at, `TORC.DB LAYOUT 0 ${layout === 'sharded' ? 'unsharded' : 'sharded'}`),
    ];
    for (const [index, event] of events.entries()) {
      const reader = await feed.wait(at);
      await event();
      await feed.pass(15_000);
      await feed.write(at, 'SET k v');
      assert.equal(feed.outcome(reader), '1 write k', `event ${index}`);
    }
  });
}

test('a key that is written during the first read on a node is delayed by only one read of the tail', async () => {
  const readMs = 200;
  const feed = await (await LAYOUTS.unsharded()).start();
  const { feeds } = feed.ring.node(feed.ring.leader('k') as string).node;
  const read = feeds.read.bind(feeds);
  test.mock.method(feeds, 'read', async (...args: Parameters<typeof read>) => {
    const share = await read(...args);
    await feed.ring.world.sleep(readMs);
    return share;
  });
  const reader = await feed.wait('n1');
  feed.open('n2', ['SET k v']);
  // The reader's own read, the tail's, and the reader's second.
  await feed.pass(3 * readMs);
  assert.equal(feed.outcome(reader), '1 write k');
});

test('a node polls for its readers while a member has release 0.6', async () => {
  const feed = await (await onRing({ older: ['n2', 'n3'] })).start();
  const { ring } = feed;
  const arm = ['n2', 'n3'].map((id) => test.mock.method(ring.node(id).node.waiters, 'arm'));
  const reader = await feed.wait('n1');
  await feed.pass(1000);
  await feed.write('n2', 'SET k v');
  await feed.pass(100);
  assert.deepEqual([feed.outcome(reader), ...arm.map(({ mock }) => mock.callCount())], ['1 write k', 0, 0]);
});

test('a reader gets an error if its node is cut off or stops', async () => {
  const feed = await (await LAYOUTS.sharded()).start();
  const [cut, stopped] = [await feed.wait('n1'), await feed.wait('n2')];
  const network = feed.ring.cutOff('n1');
  await feed.pass(15_000);
  network.heal();
  await feed.ring.stopNode('n2');
  assert.deepEqual([feed.outcome(cut), feed.outcome(stopped)], ['UNAVAILABLE', 'UNAVAILABLE']);
});
