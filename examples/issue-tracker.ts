/**
 * An issue tracker: users with unique e-mail addresses, queries for the newest issues and for those of one reporter,
 * and an audit trail that commits together with each change.
 *
 * Run it: npm run example issue-tracker. It runs three times: embedded, on a ring, and over a connection.
 */
import { cluster, DuplicateValue, open, type Store } from 'torc';
import { connect } from 'torc/client';
import { z } from 'zod';

const User = z.object({ email: z.email() });
const Issue = z.object({ number: z.number(), title: z.string(), reporter: z.string(), isOpen: z.boolean() });
const Event = z.object({ issue: z.number(), action: z.enum(['opened', 'closed']) });

const PAGE_SIZE = 20;

class Tracker {
  readonly audit;
  readonly #store: Store;
  readonly #users;
  readonly #issues;

  constructor(store: Store) {
    this.audit = store.stream('audit', { schema: Event });
    this.#store = store;
    this.#users = store.json('user:', { schema: User }).withIndexes({ email: { type: 'string', unique: true } });
    this.#issues = store
      .json('issue:', { schema: Issue })
      .withIndexes({ number: 'number', reporter: 'string', isOpen: 'boolean' });
  }

  async register(name: string, email: string): Promise<string> {
    try {
      return (await this.#users.put(name, { email }, { ifAbsent: true })) ? 'registered' : 'the name is taken';
    } catch (error) {
      if (error instanceof DuplicateValue) return `the ${error.field} is taken`;
      throw error;
    }
  }

  async report(reporter: string, title: string): Promise<number> {
    return this.#store.transaction(async (tx) => {
      const number = await tx.increment('last-issue');
      await this.#issues.in(tx).put(String(number), { number, title, reporter, isOpen: true });
      await this.audit.in(tx).append({ issue: number, action: 'opened' });
      return number;
    });
  }

  close(number: number): Promise<void> {
    return this.#store.transaction(async (tx) => {
      const issue = await this.#issues.in(tx).get(String(number));
      if (issue?.isOpen !== true) return;
      await this.#issues.in(tx).put(String(number), { ...issue, isOpen: false });
      await this.audit.in(tx).append({ issue: number, action: 'closed' });
    });
  }

  /** `next` can go into a link to the next page. It is `undefined` on the last one. */
  async newest(cursor?: string): Promise<{ titles: string[]; next: string | undefined }> {
    const listing = this.#issues.find({}, { orderBy: 'number', reverse: true, limit: PAGE_SIZE, cursor });
    const titles = (await listing.toArray()).map(([, issue]) => issue.title);
    return { titles, next: listing.cursor };
  }

  async reportedBy(reporter: string): Promise<string[]> {
    const entries = await this.#issues.find({ reporter }, { orderBy: 'number' }).toArray();
    return entries.map(([, issue]) => issue.title);
  }

  countOpen(): Promise<number> {
    return this.#issues.count({ isOpen: true });
  }
}

async function demonstrate(form: string, store: Store): Promise<void> {
  const tracker = new Tracker(store);
  for (const name of ['ada', 'bob']) await tracker.register(name, `${name}@example.com`);
  const refusal = await tracker.register('eve', 'ada@example.com');
  for (let n = 1; n <= 45; n += 1) await tracker.report(n % 20 === 0 ? 'ada' : 'bob', `#${n}`);
  await tracker.close(20);

  const pages: string[] = [];
  let cursor: string | undefined;
  do {
    const { titles, next } = await tracker.newest(cursor);
    pages.push(`${titles[0]} to ${titles.at(-1)}`);
    cursor = next;
  } while (cursor !== undefined);
  const byAda = await tracker.reportedBy('ada');
  const [last] = await tracker.audit.range({ reverse: true, limit: 1 });
  console.log(`${form}: ${pages.join(', ')}; by Ada: ${byAda.join(' ')}; ${last?.value.action} ${last?.value.issue}`);
  console.log(`${form}: ${await tracker.countOpen()} are open; Eve: ${refusal}`);
}

await using embedded = await open();
await demonstrate('embedded', embedded);

await using ring = await cluster({ nodes: 3 });
await demonstrate('ring', ring.node(1).store);

await using server = await open();
await using client = await connect((await server.listen()).url);
await demonstrate('connection', client);
