/** The start, `--config-check`, `torc fsck` and checkpoints agree about the small files of a data directory. */
import assert from 'node:assert/strict';
import { cpSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { DamageError } from '@torc/base/errors';
import { CHECKPOINT_STATE_FILES, STATE_FILES } from '@torc/server/directory/state-files';
import { TorcServer } from '@torc/server/server';
import { listFiles } from '@torc/storage/inspect/files';
import type { FsckReport } from '@torc/storage/inspect/fsck';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { freePortRange } from '@torc/testkit/processes/free-ports';
import { readStartConfig, startCommand } from '@torc/cli/commands/start';
import { ReadOnlyDisk } from '@torc/cli/read-only-disk';
import { checkStartConfig } from '@torc/cli/settings/config-check';
import { startErrorMessage } from '@torc/cli/settings/start-error-message';
import type { StartPlan } from '@torc/cli/settings/start-plan';
import { runTorc } from './data-directory.ts';

const root = mkdtempSync(join(tmpdir(), 'torc-state-files-'));
after(() => rmSync(root, { recursive: true }));

const port = await freePortRange(1);
const PATHS = STATE_FILES.map(({ path }) => path);
const NODES = [
  {
    kind: 'a standalone node',
    variables: {},
    needed: ['users', 'functions'],
    salvaged: ['eviction', 'levels', 'indexes'],
    ignored: ['uses'],
  },
  {
    kind: 'a member',
    variables: {
      TORC_NODE: 'n1',
      TORC_PEERS: `n1=127.0.0.1:${port + 10_000}`,
      TORC_BOOTSTRAP: 'yes',
      TORC_PARTITIONS: '16',
    },
    needed: ['identity', 'cluster/topology', 'users', 'functions'],
    salvaged: ['cluster/vote', 'cluster/starts', 'cluster/heard', 'eviction', 'levels', 'indexes'],
    ignored: ['cluster/members', 'cluster/isolated', 'cluster/addresses', 'uses'],
  },
];

/** Copies a directory, and changes one byte in each of the files. A missing file is created. */
function damagedCopy(original: string, paths: readonly string[]): string {
  const copy = mkdtempSync(join(root, 'copy-'));
  cpSync(original, copy, { recursive: true });
  for (const path of paths.map((one) => join(copy, one))) {
    const bytes = existsSync(path) ? readFileSync(path) : Buffer.from('torc ');
    writeFileSync(path, bytes.with(bytes.length - 2, (bytes.at(-2) ?? 0) ^ 1));
  }
  return copy;
}

/** Returns whether the node starts, and asserts that `--config-check` has predicted it, with the same message. */
async function starts(plan: StartPlan): Promise<boolean> {
  const { options } = plan.start;
  const predicted = await checkStartConfig(plan).then(
    () => undefined,
    (error: unknown) => (error as Error).message,
  );
  const actual = await TorcServer.start(options).then(
    (server) => server.close(),
    (error: unknown) => {
      assert.ok(error instanceof DamageError, String(error));
      return startErrorMessage(error, options.dataDirectory, port);
    },
  );
  assert.equal(predicted, actual);
  return actual === undefined;
}

for (const { kind, variables, needed, salvaged, ignored } of NODES) {
  describe(kind, () => {
    const original = join(root, kind);
    const planOf = (directory: string, salvage = false): StartPlan => {
      const own = { TORC_DATA: directory, TORC_SALVAGE: `${salvage}`, TORC_PORT: `${port}` };
      return readStartConfig(startCommand(), undefined, {
        ...variables,
        ...own,
        TORC_RESERVE: '0',
        TORC_LOG_LEVEL: 'silent',
      }).plan;
    };

    before(async () => {
      const server = await TorcServer.start(planOf(original).start.options);
      await server.joined();
      using client = await RawRespClient.connect(port);
      await client.command('FUNCTION', 'LOAD', "#!lua name=a\nredis.register_function('f', function() end)");
      await client.command('TORC.DB', 'LEVELS', '1', 'WRITE', 'strict');
      await client.command('FT.CREATE', 'i', 'SCHEMA', 't', 'TAG');
      for (const line of ['MSETNX a 1 b 2', 'ACL SETUSER app', 'CONFIG SET maxmemory 1gb', 'SAVE'])
        await client.command(...line.split(' '));
      await server.close();
    });

    test('writes no file that the table lacks, and a checkpoint has those that belong to the data', () => {
      const filesIn = (directory: string): string[] =>
        listFiles(new ReadOnlyDisk(directory))
          .filter((file) => ['server', 'member', 'unknown'].includes(file.kind))
          .flatMap(({ path }) =>
            path === 'cluster' ? readdirSync(join(directory, path)).map((name) => `${path}/${name}`) : path,
          );
      assert.deepEqual(
        filesIn(original).filter((path) => !PATHS.includes(path)),
        [],
      );
      const [name = ''] = readdirSync(join(original, 'checkpoints'));
      assert.deepEqual(filesIn(join(original, 'checkpoints', name)).toSorted(), CHECKPOINT_STATE_FILES.toSorted());
    });

    for (const path of [...needed, ...salvaged, ...ignored]) {
      test(`--config-check predicts the start with a damaged ${path}, with and without --salvage`, async () => {
        assert.equal(await starts(planOf(damagedCopy(original, [path]))), ignored.includes(path));
        assert.equal(await starts(planOf(damagedCopy(original, [path]), true)), !needed.includes(path));
      });
    }

    test('fsck reports every damaged file', async () => {
      const paths = [...needed, ...salvaged, ...ignored];
      const { code, stdout } = await runTorc('fsck', damagedCopy(original, paths), '--json');
      const { errors, warnings } = JSON.parse(stdout) as FsckReport;
      assert.equal(code, 1);
      assert.deepEqual([...errors, ...warnings].map(({ path }) => path).toSorted(), paths.toSorted());
      assert.ok(warnings.every(({ path }) => ignored.includes(path)));
    });
  });
}
