/** Tests what the exporter does when a key cannot be read to its end, or when all keys are read again. */
import assert from 'node:assert/strict';
import { chmod, mkdtemp, readdir, readFile, rm, stat, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { RdbReader } from '@torc/rdb/read/rdb-reader';
import { EXPORT_DAMAGED, EXPORT_KEY, EXPORT_MORE, EXPORT_TAKE_BACK, type ExportItem } from '@torc/wire/export-batch';
import { ExportFile } from '../../src/export/export-file.ts';
import { rdbFormat } from '../../src/export/export-format.ts';
import type { ExportSink } from '../../src/export/export-source.ts';
import { Exporter } from '../../src/export/exporter.ts';

const folder = await mkdtemp(join(tmpdir(), 'torc-export-'));
after(() => rm(folder, { recursive: true }));

/** Begins a key in database 2. The bytes `00 04` start a string of four bytes. */
function key(name: string, bytes: string, siblingCount = 1): ExportItem {
  return [EXPORT_KEY, 2, Buffer.from(name), 0, siblingCount, 0, Buffer.from(bytes, 'latin1')];
}

async function exported(read: (sink: ExportSink) => Promise<void>): Promise<{ keys: string[]; losses: string[] }> {
  const path = join(folder, 'out.rdb');
  await rm(path, { force: true });
  const [file, format] = [await ExportFile.create(path, false), rdbFormat()];
  const losses: string[] = [];
  try {
    await file.append(format.start());
    const exporter = new Exporter(file, format, {
      onLoss: (loss) => losses.push(`${String(loss.key?.name)} ${loss.kind}`),
      onRestart: (reason) => losses.push(reason),
      onWarning: (_, detail) => assert.fail(detail),
    });
    await exporter.copyKeys({ readKeys: (_, sink) => read(sink) }, [2]);
    await file.append(format.end());
    await file.commit();
  } finally {
    await file.close();
  }
  const reader = new RdbReader();
  const keys: string[] = [];
  reader.push(await readFile(path));
  for (let event = reader.next(); event !== undefined; event = reader.next()) {
    if (event.kind !== 'string') continue;
    keys.push(`${event.key.db} ${String(Buffer.from(event.key.name))}=${String(Buffer.from(event.value))}`);
  }
  reader.finish();
  return { keys, losses };
}

test('an export reports keys that are damaged or have concurrent values, and its file stays valid', async () => {
  const result = await exported(async (sink) => {
    await sink.add([key('parts', '\0\x04ne')]);
    await sink.add([[EXPORT_MORE, Buffer.from('w!')], key('damaged', '\0\x04ol'), [EXPORT_TAKE_BACK]]);
    await sink.add([[EXPORT_DAMAGED, 2, Buffer.from('damaged'), Buffer.from('a page is missing')]]);
    await sink.add([key('twins', '\0\x01v', 2)]);
  });
  assert.deepEqual(result, { keys: ['2 parts=new!', '2 twins=v'], losses: ['damaged unreadable', 'twins siblings'] });
});

test('an export that starts again keeps none of the earlier keys', async () => {
  const result = await exported(async (sink) => {
    await sink.add([key('old', '\0\x01v'), key('partial', '\0\x04ol')]);
    await sink.restart('a failover');
    await sink.add([key('new', '\0\x01v')]);
  });
  assert.deepEqual(result, { keys: ['2 new=v'], losses: ['a failover'] });
});

test('a failed export leaves no file', async () => {
  await assert.rejects(
    exported((sink) => sink.add([key('a', '\0\x01v')]).then(() => Promise.reject(new Error('NOPERM')))),
    /NOPERM/,
  );
  assert.deepEqual(await readdir(folder), []);
});

test('an export does not overwrite a file that is created at its output path while it runs', async () => {
  const path = join(folder, 'other.rdb');
  const file = await ExportFile.create(path, false);
  try {
    await writeFile(path, 'other');
    await assert.rejects(file.commit(), /already exists/);
    assert.equal(await readFile(path, 'utf8'), 'other');
  } finally {
    await file.close();
    await rm(path);
  }
});

test('an export that overwrites keeps the mode of the file, and a link to it', async () => {
  const [path, link] = [join(folder, 'shared.rdb'), join(folder, 'latest.rdb')];
  await writeFile(path, 'old');
  await chmod(path, 0o640);
  await symlink('shared.rdb', link);
  for (const name of [path, link]) {
    const file = await ExportFile.create(name, true);
    await file.append([Buffer.from(name)]);
    await file.commit();
    await file.close();
    assert.deepEqual([(await stat(path)).mode & 0o777, await readFile(path, 'utf8')], [0o640, name]);
  }
  await Promise.all([rm(path), rm(link)]);
});
