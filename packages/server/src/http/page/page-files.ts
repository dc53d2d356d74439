/**
 * Serves the files of the page. They are imported with the server, because an upgrade may replace the package later,
 * and compressed at the first request.
 */
import { createHash } from 'node:crypto';
import type { IncomingHttpHeaders } from 'node:http';
import { gzipSync } from 'node:zlib';
import { loadAssets } from '@torc/dashboard/assets';
import { SECURITY_HEADERS } from '../responses.ts';

/** The page may load its own files and call its own node. It can neither turn text into markup nor be framed. */
const CONTENT_SECURITY_POLICY = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "img-src 'self'",
  "connect-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
  "require-trusted-types-for 'script'",
].join('; ');

export const PAGE_FILES = [
  { path: '/', name: 'index.html', type: 'text/html' },
  { path: '/page/main.js', name: 'main.js', type: 'text/javascript' },
  { path: '/page/style.css', name: 'style.css', type: 'text/css' },
  { path: '/page/icon.svg', name: 'icon.svg', type: 'image/svg+xml' },
] as const;

interface Content {
  readonly text: string;
  readonly gzipped: Buffer;
  readonly etag: string;
}

export class PageFiles {
  #contents: Promise<ReadonlyMap<string, Content>> | undefined;

  async response({ name, type }: (typeof PAGE_FILES)[number], request: IncomingHttpHeaders): Promise<Response> {
    this.#contents ??= loadContents().catch((error: unknown) => {
      this.#contents = undefined;
      throw error;
    });
    const { text, gzipped, etag } = (await this.#contents).get(name) as Content;
    const headers = {
      ...SECURITY_HEADERS,
      'content-type': `${type}; charset=utf-8`,
      'content-security-policy': CONTENT_SECURITY_POLICY,
      // Browsers may keep the files, but must check them, because the node may have been upgraded.
      'cache-control': 'no-cache',
      vary: 'accept-encoding',
      etag,
    };
    if (request['if-none-match'] === etag) return new Response(null, { status: 304, headers });
    if (!/\bgzip\b(?!;\s*q=0(\.0*)?\s*(,|$))/.test(String(request['accept-encoding'])))
      return new Response(text, { headers });
    return new Response(gzipped, { headers: { ...headers, 'content-encoding': 'gzip' } });
  }
}

async function loadContents(): Promise<ReadonlyMap<string, Content>> {
  const contentOf = (text: string): Content => ({
    text,
    gzipped: gzipSync(text),
    etag: `W/"${createHash('sha256').update(text).digest('base64url').slice(0, 16)}"`,
  });
  return new Map(Object.entries(await loadAssets()).map(([name, text]) => [name, contentOf(text)]));
}
