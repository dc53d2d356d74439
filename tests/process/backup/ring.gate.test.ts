/** Backs up a ring of three under load while a node is killed, and restores it into five nodes and into one. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { ErrorReply, replyToText } from '@torc/testkit/clients/reply-reader';
import { TorcShellSandbox } from '@torc/testkit/processes/running-torc';
import { TorcRing } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';
import { BackupArchive } from '@torc/cli/backup/archive';
import { BackupCreator } from '@torc/cli/backup/create';
import { DirectoryTarget } from '@torc/cli/backup/directory-target';
import { NodeConnections } from '@torc/cli/backup/node-connections';
import { BackupRestorer } from '@torc/cli/backup/restore';
import { stateOfBackup } from '@torc/cli/backup/stored-state';
import {
  assertSameContents,
  readAllKeys,
  commandsForEveryType,
  sendCommands,
  arrayOf,
} from '@torc/testkit/clients/store-contents';

const ACCOUNTS = 12;
const TOTAL = 1000;
/** Moves one unit between two keys, and counts the transfer in a collection. */
const TRANSFER = "redis.call('decr', KEYS[1]) redis.call('rpush', KEYS[3], ARGV[1]) return redis.call('incr', KEYS[2])";
const SIBLINGS = ['--bucket', 'db2:siblings'];

describe('torc backup on a ring', { timeout: 600_000 }, () => {
  const place = new TorcShellSandbox();
  const store = join(place.folder, 'store');
  let source: TorcRing;
  /** The keys that the load does not touch. */
  let resting: Map<string, string>;
  /** For each account, the transfers that were acknowledged before the backup began. */
  let acknowledged: number[];

  before(async () => {
    source = await TorcRing.start({ flags: ['--partitions', '16', '--unsharded', '1', ...SIBLINGS] });
  });
  after(async () => {
    await source[Symbol.asyncDispose]();
    await place.remove();
  });

  async function assertRestored(port: number): Promise<Map<string, string>> {
    const contents = await readAllKeys(port);
    assertSameContents(new Map([...contents].filter(([key]) => !key.includes('{account'))), resting);
    for (const [account, minMoved] of acknowledged.entries()) {
      const [from, to, log] = keysOf(account);
      const replies = await sendCommands(port, ['GET', from], ['GET', to], ['LLEN', log]);
      const [left = 0, moved = 0, logged] = replies.map((reply) => Number(replyToText(reply)));
      assert.deepEqual([left + moved, logged], [TOTAL, moved]);
      assert.ok(moved >= minMoved, `account ${account} has ${moved} of ${minMoved} acknowledged transfers`);
    }
    return contents;
  }

  test('a backup under load survives the death of a leader whose snapshot it is reading', async () => {
    const { port } = source.node(1);
    const huge = arrayOf(8, () => ['RPUSH', 'huge', ...arrayOf(1000, (index) => String(index).padEnd(500, '-'))]);
    await sendCommands(port, ...commandsForEveryType(400), ['SELECT', '1'], ...commandsForEveryType(400), ...huge, [
      'RENAME',
      'hash',
      'moved',
    ]);
    await sendCommands(
      port,
      ['SELECT', '2'],
      ...['old', 'new'].map((value) => ['TORC.PUT', 'cart', value, 'CONTEXT', '01']),
    );
    resting = await readAllKeys(port);
    await sendCommands(port, ...arrayOf(ACCOUNTS, (account) => ['SET', keysOf(account)[0], String(TOTAL)]));

    // The node to kill leads database 1, which takes several batches. The clients use another one.
    let leader = '';
    await until('database 1 has a leader', 60_000, async () => {
      const { text } = await place.sh('torc db --json', port);
      leader = (JSON.parse(text) as { databases: { leader: string | null }[] }).databases[1]?.leader ?? '';
      return leader !== '';
    });
    const victim = source.node(Number(leader.slice(1)));
    const entry = source.ports.find((one) => one !== victim.port) ?? 0;
    const load = new Transfers(entry);
    await until('every account has transfers', 60_000, async () => load.counts.every((count) => count > 5));
    acknowledged = [...load.counts];
    const link = new (class extends NodeConnections {
      override async read(...[share, words]: Parameters<NodeConnections['read']>): ReturnType<NodeConnections['read']> {
        if (share.databases.includes(1) && words[5] === '2' && victim.isRunning) await victim.kill();
        return super.read(share, words);
      }
    })({ host: '127.0.0.1', port: entry, credentials: {} });
    try {
      await new BackupCreator(link, new BackupArchive(new DirectoryTarget(store)), {
        isFull: false,
        note: (text) => assert.match(text, /starting the backup again$/),
      }).run();
    } finally {
      link.close();
      await load.stop();
    }
    assert.equal(victim.isRunning, false);
  });

  test('a backup restores into a standalone node, and into a five-node ring that loses a node midway', async () => {
    await using five = await TorcRing.start({
      nodes: 5,
      flags: ['--partitions', '128', '--unsharded', '1', ...SIBLINGS],
    });
    const archive = new BackupArchive(new DirectoryTarget(store));
    let entry = five.node(1).port;
    let unfinished = 0;
    const options = { databases: undefined, existing: 'refuse', keepsLayouts: false } as const;
    // Database 1 is unsharded already, so its leader is known, and the restore can use another node.
    await five.waitUntilBalanced();
    const victim = await until('database 1 has a leader', 60_000, async () => {
      await sendCommands(entry, ['SELECT', '1'], ['GET', 'x']);
      const listed = JSON.parse(replyToText((await sendCommands(entry, ['TORC.DB', 'LIST']))[0])) as {
        leader: string | null;
      }[];
      return five.nodes[Number(listed[1]?.leader?.slice(1)) - 1];
    });
    entry = five.ports.find((one) => one !== victim.port) ?? 0;
    const link = new (class extends NodeConnections {
      override async ask(words: Parameters<NodeConnections['ask']>[0]): ReturnType<NodeConnections['ask']> {
        const reply = await super.ask(words);
        if (words[1] === 'RESTORE' && words[2] === '1' && (reply as number[])[0] !== 0 && (unfinished += 1) === 5)
          await victim.kill();
        return reply;
      }
    })({ host: '127.0.0.1', port: entry, credentials: {} });
    await new BackupRestorer(link, stateOfBackup(archive, await archive.choose(undefined)), options)
      .write(() => {})
      .finally(() => link.close());
    assert.equal(victim.isRunning, false);
    await five.waitForFailover();
    const restored = await assertRestored(entry);

    const versions = async (): Promise<string> =>
      replyToText((await sendCommands(entry, ['SELECT', '2'], ['TORC.GET', 'cart']))[1]);
    assert.match(await versions(), /\bnew\b.*\bold\b/s);
    await sendCommands(entry, ['SELECT', '2'], ['SET', 'cart', 'merged']);
    assert.doesNotMatch(await versions(), /\b(new|old)\b/);

    const standalone = await place.node();
    assert.match(
      (await place.sh('torc backup restore store', standalone)).err,
      /database 2 has the conflict rule "siblings"/,
    );
    assert.equal((await place.sh('torc backup restore store --databases 0,1', standalone)).code, 0);
    assertSameContents(await assertRestored(standalone), restored);
  });

  test('a restore gives the target ring the database layouts of the backup', async () => {
    await using ring = await TorcRing.start({
      nodes: 1,
      flags: ['--partitions', '16', '--unsharded', '0', ...SIBLINGS],
    });
    const { port } = ring.node(1);
    const { code, err } = await place.sh('torc backup restore store', port);
    assert.equal(code, 0, err);
    assert.match((await place.sh('torc db', port)).text, /^ *0 .* sharded.*\n *1 .* unsharded/m);
    await assertRestored(port);
  });

  test('a snapshot is refused without a majority, and a backup exits with 1 if hints are undelivered', async () => {
    const [survivor, other] = source.nodes.filter(({ isRunning }) => isRunning);
    assert.ok(survivor !== undefined && other !== undefined);
    await source.waitForFailover();
    using client = await RawRespClient.connect(survivor.port);
    process.kill(other.pid, 'SIGSTOP');
    const reply = await client.command('TORC.BACKUP', 'SNAPSHOT');
    process.kill(other.pid, 'SIGCONT');
    assert.match(reply instanceof ErrorReply ? reply.message : 'a snapshot', /^TRYAGAIN cannot take a snapshot/);

    await other.kill();
    await client.command('TORC.LEVEL', 'WRITE', 'sloppy');
    await until('a hint is accepted', 60_000, async () => (await client.command('SET', 'hinted', 'x')) === 'OK');
    const creating = place.sh('torc backup create hinted', survivor.port);
    // The backup writes its first file once it has given up waiting for the hint.
    await until('the backup has begun', 60_000, async () => (await place.sh('ls hinted/*/running')).code === 0);
    await other.restart();
    const { code, text, err } = await creating;
    assert.match(text, /^created the backup/, err);
    assert.match(err, /held \d+ undelivered hints?, which the backup may lack/);
    assert.equal(code, 1);
  });
});

function keysOf(account: number): [from: string, to: string, log: string] {
  return [`{account${account}}from`, `{account${account}}to`, `{account${account}}log`];
}

/** Runs transfers in every account until it is stopped. */
class Transfers {
  readonly counts = arrayOf(ACCOUNTS, () => 0);
  readonly #running: Promise<unknown>;
  #isStopped = false;

  constructor(port: number) {
    this.#running = Promise.all(arrayOf(ACCOUNTS, (account) => this.#transfer(port, account)));
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#running;
  }

  async #transfer(port: number, account: number): Promise<void> {
    using client = await RawRespClient.connect(port);
    while (!this.#isStopped) {
      const reply = await client.command('EVAL', TRANSFER, '3', ...keysOf(account), 'x'.repeat(300));
      if (typeof reply === 'number') this.counts[account] = reply;
    }
  }
}
