/** Calls the node that served the page. Paths are relative, so that a proxy may serve the page under a prefix. */
import type {
  SignInPolicy,
  DatabaseAndKey,
  KeyListPage,
  KeyListQuery,
  KeyReplicas,
  DashboardFeedEvent,
  KeyContentsPage,
  KeyContentsQuery,
} from '../model.ts';

/** Longer than a command's own deadline, so that the node can report which member it has waited for. */
const TIMEOUT_MS = 15_000;

/** The node answered with an error. */
export class HttpError extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

/** The request and the reply of each query. */
export interface RequestAndReplyByQueryName {
  readonly keys: [KeyListQuery, KeyListPage];
  readonly value: [KeyContentsQuery, KeyContentsPage];
  readonly replicas: [DatabaseAndKey, KeyReplicas];
}

/** Credentials are kept only in this object, so reloading the page signs out. */
export class NodeClient {
  readonly isSignedIn: boolean;
  readonly #headers: Record<string, string> = {};

  constructor(credentials?: { readonly user: string; readonly password: string }) {
    this.isSignedIn = credentials !== undefined;
    if (credentials === undefined) return;
    const { user, password } = credentials;
    // The first colon of the header ends the name.
    const name = user.includes(':') ? user.replaceAll(/[:%]/g, encodeURIComponent) : user;
    const bytes = new TextEncoder().encode(`${name}:${password}`);
    this.#headers['authorization'] = `Basic ${btoa(String.fromCharCode(...bytes))}`;
  }

  /** Rejects if the credentials are wrong. */
  async access(): Promise<SignInPolicy> {
    return (await (await this.#fetch('access', { signal: AbortSignal.timeout(TIMEOUT_MS) })).json()) as SignInPolicy;
  }

  async query<Name extends keyof RequestAndReplyByQueryName>(
    name: Name,
    request: RequestAndReplyByQueryName[Name][0],
    cancel: AbortSignal,
  ): Promise<RequestAndReplyByQueryName[Name][1]> {
    const signal = AbortSignal.any([cancel, AbortSignal.timeout(TIMEOUT_MS)]);
    const response = await this.#fetch(name, { method: 'POST', body: JSON.stringify(request), signal });
    return (await response.json()) as RequestAndReplyByQueryName[Name][1];
  }

  /** Reads the feed until it ends. `EventSource` is not used, because it cannot send credentials in a header. */
  async follow(signal: AbortSignal, onUpdate: (update: DashboardFeedEvent) => void): Promise<void> {
    const { body } = await this.#fetch('feed', { signal });
    const reader = body?.pipeThrough(new TextDecoderStream()).getReader();
    let unfinished = '';
    for (let chunk = await reader?.read(); chunk?.done === false; chunk = await reader?.read()) {
      const events = (unfinished + chunk.value).split('\n\n');
      unfinished = events.pop() ?? '';
      for (const event of events) onUpdate(JSON.parse(event.slice('data: '.length)) as DashboardFeedEvent);
    }
  }

  async #fetch(path: string, init: RequestInit): Promise<Response> {
    const response = await fetch(`page/${path}`, { ...init, headers: this.#headers, cache: 'no-store' });
    if (response.ok) return response;
    // A proxy's own error response counts as a failed connection, whether or not it is JSON.
    const { error } = (await response.json()) as { readonly error?: unknown };
    throw typeof error === 'string' ? new HttpError(response.status, error) : new Error(response.statusText);
  }
}

export function failureText(error: unknown): string {
  return error instanceof HttpError ? error.message : 'The node did not answer.';
}
