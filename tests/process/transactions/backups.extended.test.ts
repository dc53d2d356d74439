/** Backs up a ring while clients transfer amounts between slots and databases, and checks the restored total. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { replyToText } from '@torc/testkit/clients/reply-reader';
import { TorcShellSandbox } from '@torc/testkit/processes/running-torc';
import { TorcRing } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';
import type { ExportPlan } from '@torc/server/admin/backup-plan';
import { BackupArchive } from '@torc/cli/backup/archive';
import { BackupCreator } from '@torc/cli/backup/create';
import { DirectoryTarget } from '@torc/cli/backup/directory-target';
import { TransientBackupError } from '@torc/cli/backup/backup-error';
import { NodeConnections, type Words } from '@torc/cli/backup/node-connections';
import { BackupRestorer } from '@torc/cli/backup/restore';
import { stateOfBackup } from '@torc/cli/backup/stored-state';
import { sumBy } from '@torc/cli/sum-by';
import { arrayOf, sendCommands } from '@torc/testkit/clients/store-contents';

const ACCOUNTS = arrayOf(40, (index) => `account${index}`);
const BALANCE = 1000;
/** Pays two units into an account, and a fee of one unit into the unsharded database 1. */
const TRANSFER = `redis.call('decrby', KEYS[1], 3) redis.call('incrby', KEYS[2], 2)
redis.call('select', 1) return redis.call('incr', KEYS[1])`;

type Read = NodeConnections['read'];

describe('torc backup during commands across slots', { timeout: 300_000 }, () => {
  const place = new TorcShellSandbox();
  const archive = new BackupArchive(new DirectoryTarget(join(place.folder, 'store')));
  const clients: Promise<void>[] = [];
  let ring: TorcRing;
  let target: number;
  let transferCount = 0;
  let isStopped = false;

  before(async () => {
    [ring, target] = await Promise.all([
      TorcRing.start({ flags: ['--partitions', '16', '--unsharded', '1'] }),
      place.node(),
    ]);
    await sendCommands(ring.node(1).port, ...ACCOUNTS.map((account) => ['SET', account, String(BALANCE)]));
  });
  after(async () => {
    isStopped = true;
    await Promise.allSettled(clients);
    await ring[Symbol.asyncDispose]();
    await place.remove();
  });

  async function transfer(offset: number): Promise<void> {
    using client = await RawRespClient.connect(ring.node(1).port);
    for (let step = 0; ; step += 1) {
      if (isStopped) return;
      const pair = [step * 7 + offset * 10, step * 11 + offset].map((at) => ACCOUNTS[at % ACCOUNTS.length] as string);
      if (typeof (await client.command('EVAL', TRANSFER, '2', ...pair)) === 'number') transferCount += 1;
    }
  }

  /**
   * Awaits `beforeRead` before each request that names a snapshot, and returns the notes of the backup. With
   * `hasOldPlan`, the plan looks as if it had been made before the ring allowed commands across slots.
   */
  async function backUp(
    beforeRead: (...request: Parameters<Read>) => Promise<void>,
    hasOldPlan = false,
  ): Promise<string> {
    const notes: string[] = [];
    const link = new (class extends NodeConnections {
      override async read(...request: Parameters<Read>): ReturnType<Read> {
        await beforeRead(...request);
        return super.read(...request);
      }

      override async firstPlan<Plan extends ExportPlan>(): Promise<Plan> {
        const plan = await super.firstPlan<Plan>();
        return hasOldPlan ? { ...plan, needsJointSnapshot: false } : plan;
      }
    })({ host: '127.0.0.1', port: ring.node(1).port, credentials: {} });
    await new BackupCreator(link, archive, { note: (line) => notes.push(line) }).run().finally(() => link.close());
    return notes.join('\n');
  }

  async function assertRestoredTotal(minTransfers: number): Promise<void> {
    await sendCommands(target, ['FLUSHALL']);
    const link = new NodeConnections({ host: '127.0.0.1', port: target, credentials: {} });
    const options = { databases: [0, 1], existing: 'refuse', keepsLayouts: false } as const;
    await new BackupRestorer(link, stateOfBackup(archive, await archive.choose(undefined)), options)
      .write(() => {})
      .finally(() => link.close());
    const totalOf = async (db: string): Promise<number> => {
      const [, ...values] = await sendCommands(target, ['SELECT', db], ...ACCOUNTS.map((key) => ['INCRBY', key, '0']));
      return sumBy(values, (value) => Number(replyToText(value)));
    };
    const fees = await totalOf('1');
    assert.equal((await totalOf('0')) + fees, ACCOUNTS.length * BALANCE);
    assert.ok(fees >= minTransfers, `the backup has ${fees} of ${minTransfers} acknowledged transfers`);
  }

  test('a backup starts again if the ring has begun to allow such commands since its plan', async () => {
    clients.push(...arrayOf(4, transfer));
    await until('transfers succeed', 60_000, async () => transferCount > 20);
    const notes = await backUp(async () => {}, true);
    assert.match(notes, /the ring has begun to run commands across slots/);
    await assertRestoredTotal(20);
  });

  test('incremental backups keep the total, and report their pause', async (context) => {
    for (let count = 0; count < 2; count += 1) {
      const acknowledged = transferCount;
      const { code, text, err } = await place.sh('torc backup create store --json', ring.node(2).port);
      assert.equal(code, 0, err);
      const { base, pauseMs } = JSON.parse(text) as { base: string | null; pauseMs: number };
      context.diagnostic(`pause: ${pauseMs} ms`);
      assert.ok(base !== null && pauseMs > 0, text);
      await assertRestoredTotal(acknowledged);
    }
  });

  test('a failed request is repeated without a new snapshot', async () => {
    let failures = 0;
    const link = new (class extends NodeConnections {
      override read(...[share, words]: Parameters<Read>): ReturnType<Read> {
        const { leader: _, ...throughNamedNode } = share;
        return super.read(throughNamedNode, words);
      }
      override ask(words: Words): ReturnType<Read> {
        const fails = words[1] === 'SHARE' && (failures += 1) === 1;
        return fails ? Promise.reject(new TransientBackupError('connection reset')) : super.ask(words);
      }
    })({ host: '127.0.0.1', port: ring.node(1).port, credentials: {} });
    await new BackupCreator(link, archive, { note: (line) => assert.fail(line) }).run().finally(() => link.close());
    assert.ok(failures > 1);
  });

  test('a backup starts again if a node dies that holds a part of its snapshot', async () => {
    const [victim, acknowledged] = [ring.node(3), transferCount];
    let killed: Promise<unknown> | undefined;
    const notes = await backUp(async ({ leader }) => {
      if (leader?.port === victim.port) await (killed ??= victim.kill());
    });
    assert.match(notes, /starting the backup again/);
    await assertRestoredTotal(acknowledged);
  });
});
