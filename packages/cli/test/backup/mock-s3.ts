/** An S3 server on loopback with one bucket, whose replies a test can replace. It does not check signatures. */
import { once } from 'node:events';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';

const PAGE_KEYS = 4;

export interface S3Request {
  readonly operation: 'list' | 'GET' | 'PUT' | 'DELETE';
  readonly key: string;
  /** The continuation token of a listing. */
  readonly token: string | null;
}

export interface S3Reply {
  readonly status: number;
  readonly body: string | Uint8Array;
  readonly headers?: Readonly<Record<string, string>>;
}

export function errorDocument(code: string): string {
  return `<?xml version="1.0" encoding="UTF-8"?>\n<Error><Code>${code}</Code><Message>Sorry</Message></Error>`;
}

export class MockS3 {
  readonly objects: Map<string, Uint8Array> = new Map();
  /** Returns the reply to a request. The request takes effect only if `serve` is called. */
  intercept: (request: S3Request, serve: () => S3Reply) => S3Reply = (_, serve) => serve();
  readonly #server = createServer((request, response) => {
    void this.#replyTo(request).then(({ status, headers, body }) => response.writeHead(status, headers).end(body));
  });

  /** Returns the variables that lead a client to this server. */
  async listen(): Promise<Record<string, string>> {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
    const { port } = this.#server.address() as AddressInfo;
    return { AWS_ENDPOINT_URL: `http://127.0.0.1:${port}`, AWS_ACCESS_KEY_ID: 'id', AWS_SECRET_ACCESS_KEY: 'secret' };
  }

  close(): void {
    this.#server.close();
    this.#server.closeAllConnections();
  }

  async #replyTo(request: IncomingMessage): Promise<S3Reply> {
    const { pathname, searchParams } = new URL(request.url ?? '', 'http://127.0.0.1');
    const key = decodeURIComponent(pathname.replace(/^\/bucket\/?/, ''));
    const operation = key === '' ? 'list' : (request.method as S3Request['operation']);
    const token = searchParams.get('continuation-token');
    const body = await buffer(request);
    return this.intercept({ operation, key, token }, () => {
      if (operation === 'list') return this.#list(searchParams.get('prefix') ?? '', Number(token));
      if (operation === 'PUT') this.objects.set(key, body);
      if (operation === 'DELETE') this.objects.delete(key);
      if (operation !== 'GET') return { status: operation === 'PUT' ? 200 : 204, body: '' };
      const found = this.objects.get(key);
      return found === undefined ? { status: 404, body: errorDocument('NoSuchKey') } : { status: 200, body: found };
    });
  }

  #list(prefix: string, first: number): S3Reply {
    const all = [...this.objects.keys()].filter((key) => key.startsWith(prefix)).sort();
    const contents = all.slice(first, first + PAGE_KEYS).map((key) => {
      const escaped = key.replaceAll(/['"&<>]/g, (character) => `&#${character.charCodeAt(0)};`);
      const size = `<Size>${this.objects.get(key)?.length}</Size>`;
      return `<Contents><Key>${escaped}</Key><LastModified>2026-01-01T00:00:00.000Z</LastModified>${size}</Contents>`;
    });
    const isTruncated = first + PAGE_KEYS < all.length;
    const body = [
      '<?xml version="1.0" encoding="UTF-8"?>\n<ListBucketResult xmlns="http://s3.amazonaws.com/doc/2006-03-01/">',
      `<Name>bucket</Name><KeyCount>${contents.length}</KeyCount><IsTruncated>${isTruncated}</IsTruncated>`,
      isTruncated ? `<NextContinuationToken>${first + PAGE_KEYS}</NextContinuationToken>` : '',
      ...contents,
      '</ListBucketResult>',
    ];
    return { status: 200, body: body.join('') };
  }
}
