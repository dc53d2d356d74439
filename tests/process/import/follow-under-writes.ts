/** The scenario for `torc import --follow`, which runs against several sources and targets. */
import assert from 'node:assert/strict';
import { sendCommandOrFail } from '@torc/testkit/clients/every-type';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import type { TorcShellSandbox } from '@torc/testkit/processes/running-torc';
import { assertSameDatabase, SourceWrites } from './source-writes.ts';

/** Makes Redis send its snapshot at once, and keep enough changes for a replica that reconnects late. */
export const SOURCE_FLAGS = ['--repl-diskless-sync-delay', '0', '--repl-backlog-size', '64mb'] as const;

/**
 * Writes to the source from before the snapshot until after its connections have been cut once, and `disturb` has run.
 * Then it switches over as an operator would, and compares.
 */
export async function followUnderWrites(
  place: TorcShellSandbox,
  sourcePort: number,
  targetPort: number,
  disturb: () => Promise<void> = () => Promise.resolve(),
): Promise<void> {
  using client = await RawRespClient.connect(sourcePort);
  const writes = new SourceWrites(37);
  const whileWriting = async <Result>(work: Promise<Result>): Promise<Result> => {
    const state = { isDone: false };
    const done = work.finally(() => (state.isDone = true));
    done.catch(() => {});
    while (!state.isDone) await Promise.all([writes.send(client, 10), new Promise((next) => setTimeout(next, 10))]);
    return done;
  };
  await writes.send(client, 300);
  const args = ['import', `redis://127.0.0.1:${sourcePort}`, '--follow', '--verify', '--port', String(targetPort)];
  const importer = await whileWriting(place.start(/^following: the snapshot is loaded/m, ...args));
  await writes.send(client, 500);
  await sendCommandOrFail(client, 'FLUSHDB');
  await writes.send(client, 500);
  assert.equal(await sendCommandOrFail(client, 'CLIENT', 'KILL', 'TYPE', 'replica'), 1);
  await sendCommandOrFail(client, 'CLIENT', 'KILL', 'TYPE', 'normal');
  await whileWriting(importer.waitForOutput(/^reconnected to the source/m));
  await whileWriting(disturb());
  importer.output = '';
  await writes.send(client, 1000);
  await importer.waitForOutput(/^safe to switch/m);
  // Changes that arrive just before the signal must not be lost either.
  await writes.send(client, 200);
  assert.equal(await importer.stop(), 0, importer.output);
  assert.match(importer.output, /^imported \d+ keys .*, then [\d,]+ changes\nverified \d+ keys/m);
  for (const db of [0, 1]) await assertSameDatabase(sourcePort, targetPort, db);
}
