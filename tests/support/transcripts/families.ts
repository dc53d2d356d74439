/** Loads the transcript of each command family from the folder `transcripts`. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseTranscript, type TranscriptCase } from '@torc/testkit/clients/transcript';

export interface Family {
  /** The `group` of the family's commands in the command table. */
  readonly name: string;
  readonly path: string;
  readonly cases: readonly TranscriptCase[];
}

const FOLDER = fileURLToPath(new URL('../../simulated/commands/transcripts', import.meta.url));
const TAGS: ReadonlySet<string> = new Set(['RESP3', 'pages', 'standalone', 'unsharded', 'sharded', 'Torc', 'Valkey']);

export const FAMILIES: readonly Family[] = readdirSync(FOLDER).map((file) => {
  const path = join(FOLDER, file);
  const cases = parseTranscript(readFileSync(path, 'utf8'));
  for (const { title, tags, exchanges } of cases) {
    assert(exchanges.length > 0, `${file}: "${title}" has no request`);
    for (const tag of tags) assert(TAGS.has(tag), `${file}: "${title}" has the unknown tag ${tag}`);
  }
  return { name: basename(file, '.txt'), path, cases };
});
