/** Exports databases 6 and 7 in each format, while clients keep renaming or moving 50 of their keys. */
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { RdbReader } from '@torc/rdb/read/rdb-reader';
import { sendCommandOrFail } from '@torc/testkit/clients/every-type';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { TorcShellSandbox } from '@torc/testkit/processes/running-torc';

const MOVING_KEYS = 50;
const STILL_KEYS = 2000;

type Change = 'RENAME' | 'MOVE';

export async function assertExportsRenamedKeys(port: number, changes: readonly Change[]): Promise<void> {
  const place = new TorcShellSandbox();
  try {
    for (const change of changes) await exportDuring(change, place, port);
  } finally {
    await place.remove();
  }
}

async function exportDuring(change: Change, place: TorcShellSandbox, port: number): Promise<void> {
  using client = await RawRespClient.connect(port);
  const values = Array.from({ length: MOVING_KEYS + STILL_KEYS }, (_, n) => `${n}`);
  for (const db of [7, 6]) for (const words of [['SELECT', db], ['FLUSHDB']]) await sendCommandOrFail(client, ...words);
  await sendCommandOrFail(client, 'MSET', ...values.flatMap((value) => [`${value}:0`, value]));
  const state = { isDone: false };
  const changing = (async (): Promise<void> => {
    for (let round = 0; !state.isDone; round += 1) {
      if (change === 'MOVE') await sendCommandOrFail(client, 'SELECT', 6 + (round % 2));
      const send = (n: string): Promise<unknown> =>
        change === 'MOVE'
          ? sendCommandOrFail(client, 'MOVE', `${n}:0`, 7 - (round % 2))
          : sendCommandOrFail(client, 'RENAME', `${n}:${round}`, `${n}:${round + 1}`);
      await Promise.all(values.slice(0, MOVING_KEYS).map(send));
    }
  })();
  try {
    for (const file of ['keys.jsonl', 'keys.rdb']) {
      const { code, err } = await place.sh(`torc export ${file} --databases 6-7 --overwrite`, port);
      assert.equal(code, 0, err);
      const exported = valuesIn(file, await readFile(join(place.folder, file)));
      assert.deepEqual(exported.sort(), values.toSorted(), `${file} during ${change}`);
    }
  } finally {
    state.isDone = true;
    await changing;
  }
}

function valuesIn(file: string, bytes: Buffer): string[] {
  if (file.endsWith('.jsonl')) {
    const lines = bytes.toString().trimEnd().split('\n');
    return lines
      .map((line) => JSON.parse(line) as { key?: string; value: string })
      .flatMap(({ key, value }) => (key === undefined ? [] : [value]));
  }
  const reader = new RdbReader();
  const values: string[] = [];
  reader.push(bytes);
  for (let event = reader.next(); event !== undefined; event = reader.next())
    if (event.kind === 'string') values.push(Buffer.from(event.value).toString());
  reader.finish();
  return values;
}
