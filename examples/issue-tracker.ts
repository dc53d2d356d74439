/**
 * An issue tracker: the newest issues in pages, a lookup by e-mail address through index keys, and an audit trail that
 * commits together with each change.
 *
 * Run it: npm run example issue-tracker. It runs three times: embedded, on a ring, and over a connection.
 */
import { cluster, open, type JsonView, type Store, type StreamView } from 'torc';
import { connect } from 'torc/client';
import { z } from 'zod';

const Issue = z.object({ title: z.string(), reporter: z.email(), isOpen: z.boolean() });
const Event = z.object({ issue: z.string(), action: z.enum(['opened', 'closed']) });

const PAGE_SIZE = 20;

class Tracker {
  readonly audit: StreamView<z.infer<typeof Event>>;
  readonly #store: Store;
  readonly #issues: JsonView<z.infer<typeof Issue>>;
  /** The ids are `ADDRESS:ISSUE`, and the values are the issues' ids. */
  readonly #byReporter: JsonView<string>;

  constructor(store: Store) {
    this.audit = store.stream('audit', { schema: Event });
    this.#store = store;
    this.#issues = store.json('issue:', { schema: Issue });
    this.#byReporter = store.json('by-reporter:', { schema: z.string() });
  }

  async report(reporter: string, title: string): Promise<string> {
    // Keys sort by their bytes, so numbers need a fixed width.
    const id = String(await this.#store.increment('last-issue')).padStart(6, '0');
    await this.#store.transaction(async (tx) => {
      await this.#issues.in(tx).put(id, { title, reporter, isOpen: true });
      await this.#byReporter.in(tx).put(`${reporter}:${id}`, id);
      await this.audit.in(tx).append({ issue: id, action: 'opened' });
    });
    return id;
  }

  close(id: string): Promise<void> {
    return this.#store.transaction(async (tx) => {
      const issue = await this.#issues.in(tx).get(id);
      if (issue?.isOpen !== true) return;
      await this.#issues.in(tx).put(id, { ...issue, isOpen: false });
      await this.audit.in(tx).append({ issue: id, action: 'closed' });
    });
  }

  /** `next` can go into a link to the next page. It is `undefined` on the last one. */
  async newest(cursor?: string): Promise<{ titles: string[]; next: string | undefined }> {
    const listing = this.#issues.range({ reverse: true, limit: PAGE_SIZE, cursor });
    const titles = (await listing.toArray()).map(([, issue]) => issue.title);
    return { titles, next: listing.cursor };
  }

  async reportedBy(reporter: string): Promise<string[]> {
    const entries = await this.#byReporter.range({ prefix: `${reporter}:` }).toArray();
    const issues = await this.#issues.getMany(entries.map(([, id]) => id));
    return issues.flatMap((issue) => issue?.title ?? []);
  }
}

async function demonstrate(form: string, store: Store): Promise<void> {
  const tracker = new Tracker(store);
  for (let n = 1; n <= 45; n += 1) await tracker.report(n % 20 === 0 ? 'ada@example.com' : 'bob@example.com', `#${n}`);
  await tracker.close('000020');

  const pages: string[] = [];
  let cursor: string | undefined;
  do {
    const { titles, next } = await tracker.newest(cursor);
    pages.push(`${titles[0]} to ${titles.at(-1)}`);
    cursor = next;
  } while (cursor !== undefined);
  const byAda = await tracker.reportedBy('ada@example.com');
  const [last] = await tracker.audit.range({ reverse: true, limit: 1 });
  console.log(`${form}: ${pages.join(', ')}; by Ada: ${byAda.join(' ')}; ${last?.value.action} ${last?.value.issue}`);
}

await using embedded = await open();
await demonstrate('embedded', embedded);

await using ring = await cluster({ nodes: 3 });
await demonstrate('ring', ring.node(1).store);

await using server = await open();
await using client = await connect((await server.listen()).url);
await demonstrate('connection', client);
