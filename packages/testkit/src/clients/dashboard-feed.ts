/** Reads the feed of a node's live page as a browser would, for tests and benchmarks. */
import type { DashboardSnapshot, DashboardFeedEvent } from '@torc/dashboard/model';
import { until } from '../until.ts';

export class DashboardFeedClient implements Disposable {
  /** All updates so far. */
  readonly updates: DashboardFeedEvent[] = [];
  /** Resolves when the stream has ended, for whatever reason. */
  readonly ended: Promise<void>;
  readonly #stop: AbortController;

  private constructor(body: ReadableStream<Uint8Array<ArrayBuffer>>, stop: AbortController) {
    this.#stop = stop;
    this.ended = this.#read(body).catch(() => undefined);
  }

  /** `url` is the page's address, and `token` has the form `user:password`. */
  static async open(url: string, token?: string): Promise<DashboardFeedClient> {
    const stop = new AbortController();
    const headers = token === undefined ? {} : { authorization: `Bearer ${token}` };
    const response = await fetch(`${url}page/feed`, { headers, signal: stop.signal });
    if (!response.ok || response.body === null) throw new Error(`${response.status} ${await response.text()}`);
    return new DashboardFeedClient(response.body, stop);
  }

  /** Waits for a new snapshot that satisfies `accept`. */
  next(what: string, accept: (snapshot: DashboardSnapshot) => boolean = () => true): Promise<DashboardSnapshot> {
    const seen = this.updates.length;
    return until(what, 60_000, () =>
      this.updates
        .slice(seen)
        .flatMap(({ snapshot }) => snapshot ?? [])
        .find(accept),
    );
  }

  [Symbol.dispose](): void {
    this.#stop.abort();
  }

  async #read(body: ReadableStream<Uint8Array<ArrayBuffer>>): Promise<void> {
    let unfinished = '';
    for await (const text of body.pipeThrough(new TextDecoderStream())) {
      const events = (unfinished + text).split('\n\n');
      unfinished = events.pop() ?? '';
      this.updates.push(...events.map((event) => JSON.parse(event.slice('data: '.length)) as DashboardFeedEvent));
    }
  }
}

/** Returns the address of the page that a node has printed. */
export function dashboardUrlOf({ output }: { readonly output: string }): string {
  const url = /^torc http (\S+)/m.exec(output)?.[1];
  if (url === undefined) throw new Error(`the node printed no HTTP address:\n${output}`);
  return url;
}
