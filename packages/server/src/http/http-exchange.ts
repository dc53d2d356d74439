/** One request and its response. Routes receive it as `c.env`. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { requireUnencodedBody, requireUtf8 } from './body-headers.ts';
import { RequestCommandRunner } from './request-command-runner.ts';
import type { HttpConnection } from './http-connection.ts';
import { HttpError } from './http-error.ts';

export class HttpExchange {
  readonly incoming: IncomingMessage;
  readonly outgoing: ServerResponse;
  /** The path as it was sent: not percent-decoded, and with its dot segments. */
  readonly path: string;
  /** The query as it was sent, without the question mark. */
  readonly query: string;
  readonly #connection: HttpConnection;

  constructor(connection: HttpConnection, outgoing: ServerResponse) {
    const { url = '' } = outgoing.req;
    const mark = url.indexOf('?');
    this.incoming = outgoing.req;
    this.outgoing = outgoing;
    this.path = mark < 0 ? url : url.slice(0, mark);
    this.query = mark < 0 ? '' : url.slice(mark + 1);
    this.#connection = connection;
    connection.session.isLivePage = false;
  }

  /** Keeps the request's commands out of the statistics, and its connection out of the page's count of clients. */
  markAsLivePage(): void {
    this.#connection.session.isLivePage = true;
  }

  /**
   * Checks the request's credentials, as AUTH does. Without credentials, the user is `default` if that user needs no
   * password. Call it once per request. Rejects with an `HttpError`.
   */
  async authenticate(): Promise<RequestCommandRunner> {
    const { login, session, link } = this.#connection;
    if (link.writableEnded) throw new HttpError('UNAVAILABLE', 'the node is stopping: retry on another node');
    const delay = login.apply(this.incoming.headers.authorization);
    if (delay !== undefined) {
      await delay;
      throw new HttpError('WRONGPASS', 'the password is wrong, or the user is unknown or disabled');
    }
    if (session.account === undefined) {
      throw new HttpError('NOAUTH', 'authentication required: send "Authorization: Bearer user:password", or Basic');
    }
    return new RequestCommandRunner(this.#connection, this.outgoing, session.account.name);
  }

  /**
   * Reads the body. Authenticate first, so that unauthenticated clients cannot make the node buffer it. Rejects with an
   * `HttpError`.
   */
  async body(): Promise<Buffer> {
    requireUnencodedBody(this.incoming.headers);
    return this.#connection.body(this.incoming);
  }

  /** Like `body`, for JSON. */
  async jsonBody(): Promise<Buffer> {
    const body = await this.body();
    requireUtf8(this.incoming.headers, body);
    return body;
  }
}
