/** The passes of `torc import` over its source: the import or its dry run, following, and verification. */
import process from 'node:process';
import { countText } from '../table.ts';
import { type LiveLine, showProgress } from '../work-progress.ts';
import type { DatabaseMap } from './database-map.ts';
import { Follower } from './follow/follower.ts';
import { KeyFilter } from './key-filter.ts';
import { IGNORING_SINK } from './key-sink.ts';
import { KeyVerifier } from './key-verifier.ts';
import { KeyWriter } from './key-writer.ts';
import { ReplicaLink } from './source/replica-link.ts';
import type { Server } from './source/server-connection.ts';
import type { ReadProgress, Source } from './source/source.ts';
import { type Summary, Tally } from './tally.ts';
import { TargetDatabases } from './target/target-databases.ts';
import type { Target } from './target/target.ts';

export interface ImportOptions {
  readonly map: DatabaseMap;
  readonly maxValueBytes: number;
  /** Whether the target may have keys of its own. */
  readonly replace: boolean;
}

const REPLACE_ADVICE =
  'add --replace to overwrite keys of the same name, or choose another database with --map; --verify --dry-run only compares';
const FOLLOW_ADVICE = '--follow needs it empty, so empty it with FLUSHDB, or choose another database with --map';

export class ImportRun {
  /** The counts of the import or dry run so far. They are also needed after a failure. */
  readonly tally: Tally = new Tally((line) => this.#print(line));
  readonly #options: ImportOptions;
  #line: LiveLine | undefined;

  constructor(options: ImportOptions) {
    this.#options = options;
  }

  /** Without a target, only the source is examined. */
  async dryRun(source: Source, target: Target | undefined): Promise<Summary> {
    const { map, maxValueBytes, replace } = this.#options;
    const openDatabase = async (db: number): Promise<void> => {
      if (replace || target === undefined || (await target.countKeys(db, 1)) === 0) return;
      this.#print(`note: database ${db} of the target has keys, so the import needs --replace or --map`);
    };
    const filter = new KeyFilter({ ...IGNORING_SINK, openDatabase }, this.tally, map, maxValueBytes);
    await this.#pass('reading', source, filter, this.tally);
    return this.tally.summary();
  }

  async import(source: Source, target: Target): Promise<Summary> {
    const { map, maxValueBytes, replace } = this.#options;
    const writer = new KeyWriter(target, this.tally, new TargetDatabases(target, replace ? undefined : REPLACE_ADVICE));
    await this.#pass('importing', source, new KeyFilter(writer, this.tally, map, maxValueBytes), this.tally);
    return this.tally.summary();
  }

  /** The counts are those of the snapshot. */
  async follow(server: Server, target: Target): Promise<Summary & { readonly changes: number }> {
    const { tally } = this;
    const { map, maxValueBytes } = this.#options;
    const databases = new TargetDatabases(target, FOLLOW_ADVICE);
    const writer = new KeyWriter(target, tally, databases);
    const filter = new KeyFilter(writer, tally, map, maxValueBytes);
    const link = new ReplicaLink(server);
    try {
      await this.#pass('importing', { read: (progress) => link.snapshot(progress, true) }, filter, tally);
      const snapshot = structuredClone(tally.summary());
      const follower = new Follower(server, link, { target, map, databases, filter, writer, tally });
      this.#line = follower.line;
      const changes = await follower.run();
      const { problemCount, problems } = tally.summary();
      return { ...snapshot, problemCount, problems, changes };
    } finally {
      link.close();
    }
  }

  /** The result counts the keys that are equal. */
  async verify(source: Source, target: Target): Promise<Summary> {
    const { map, maxValueBytes, replace } = this.#options;
    const tally = new Tally((line) => this.#print(line));
    const verifier = new KeyVerifier(target, tally);
    await this.#pass('verifying', source, new KeyFilter(verifier, tally, map, maxValueBytes), tally);
    for (const [db, sourceCount] of replace ? [] : verifier.keyCounts) {
      const surplus = (await target.countKeys(db)) - sourceCount;
      if (surplus > 0) tally.report(undefined, `database ${db} has ${countText(surplus, 'key')} more than the source`);
    }
    return tally.summary();
  }

  async #pass(label: string, source: Source, filter: KeyFilter, tally: Tally): Promise<void> {
    const progress: ReadProgress = { doneBytes: 0, totalBytes: undefined };
    this.#line = showProgress(label, () => ({ ...progress, detail: countText(tally.keys, 'key') }));
    try {
      await filter.run(source.read(progress));
    } finally {
      this.#line.end();
    }
  }

  #print(line: string): void {
    if (this.#line === undefined) process.stderr.write(`${line}\n`);
    else this.#line.note(line);
  }
}
