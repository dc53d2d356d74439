/** Tests what the exporter does when a key changes, or cannot be read, between its parts. */
import assert from 'node:assert/strict';
import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { TorcError } from '@torc/client/api/errors';
import type { ScriptValue } from '@torc/client/api/script-value';
import type { Store } from '@torc/client/api/store';
import { RdbReader } from '@torc/rdb/read/rdb-reader';
import { ExportFile } from '../../src/export/export-file.ts';
import { rdbFormat } from '../../src/export/export-format.ts';
import { ExportSource } from '../../src/export/export-source.ts';
import { Exporter } from '../../src/export/exporter.ts';

const folder = await mkdtemp(join(tmpdir(), 'torc-export-'));
after(() => rm(folder, { recursive: true }));

/** Returns a reply of TORC.DUMP. The bytes `00 04` start a string of four bytes. */
function part(cursor: string, bytes: string, siblingCount = 1): ScriptValue {
  return [Buffer.from(cursor), Buffer.from(bytes, 'latin1'), 0, siblingCount, 0];
}

/** Exports database 2 of a node that gives these replies to TORC.DUMP for each key, in order. */
async function exported(replies: Record<string, ScriptValue[]>): Promise<{ keys: string[]; losses: string[] }> {
  const command = async ([name, key]: readonly unknown[]): Promise<ScriptValue | undefined> => {
    if (name === 'TORC.SCAN') return [Buffer.from('0'), Object.keys(replies).map((one) => Buffer.from(one))];
    const reply = replies[String(key)]?.shift();
    if (reply instanceof TorcError) throw reply;
    return reply;
  };
  const path = join(folder, 'out.rdb');
  await rm(path, { force: true });
  const [file, format] = [await ExportFile.create(path, false), rdbFormat()];
  const losses: string[] = [];
  try {
    await file.append(format.start());
    const exporter = new Exporter(file, format, {
      onLoss: ({ kind, key }) => losses.push(`${String(key?.name)} ${kind}`),
      onWarning: (_, detail) => assert.fail(detail),
    });
    await exporter.copyKeys(new ExportSource({ command } as Partial<Store> as Store, 2));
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

test('a key that changes while it is being exported is read again, and a deleted one is left out', async () => {
  const result = await exported({
    changed: [part('1', '\0\x04ol'), null, part('1', '\0\x04ne'), part('0', 'w!')],
    deleted: [part('1', '\0\x04ol'), null, null],
    gone: [null],
    retried: [new TorcError('unavailable', 'no leader'), part('0', '\0\x01v')],
  });
  assert.deepEqual(result, { keys: ['2 changed=new!', '2 retried=v'], losses: [] });
});

test('an export reports keys that are damaged, have concurrent values, or change during every retry', async () => {
  const result = await exported({
    busy: Array.from({ length: 5 }, () => [part('1', '\0\x04ol'), null]).flat(),
    damaged: [part('1', '\0\x04ol'), new TorcError('damaged', 'DAMAGED a page is missing')],
    twins: [part('0', '\0\x01v', 2)],
  });
  assert.deepEqual(result, { keys: ['2 twins=v'], losses: ['busy changing', 'damaged unreadable', 'twins siblings'] });
});

test('a failed export leaves no file', async () => {
  await assert.rejects(exported({ a: [part('0', '\0\x01v')], b: [new TorcError('denied', 'NOPERM')] }), /NOPERM/);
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
