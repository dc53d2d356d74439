/** Parses Redis URLs: `redis://user:password@host:port/db`, and `rediss://` for TLS. */
import { TorcError } from '../api/errors.ts';

/** The default port is Redis's, not Torc's, so that a URL refers to the same server in every Redis client. */
const SCHEME_PORT = 6379;
const FORM = 'invalid URL: expected redis://user:password@host:port/db (rediss:// for TLS)';

export interface RedisUrl {
  /** The host name or IP address. An IPv6 address has no brackets. */
  readonly host: string;
  readonly port: number;
  readonly isTls: boolean;
  readonly user: string | undefined;
  readonly password: string | undefined;
  readonly bucket: number | undefined;
}

/**
 * Parses a Redis URL, or throws a `TorcError` with code `invalid`. The error message never quotes the URL, which may
 * contain a password.
 */
export function parseRedisUrl(text: string): RedisUrl {
  const bare = text.trim().replace(/^(["'])(.*)\1$/, '$2');
  const url = /^rediss?:\/\//i.test(bare) && URL.canParse(bare) ? new URL(bare) : undefined;
  if (
    url === undefined ||
    url.hostname === '' ||
    url.port === '0' ||
    !/^(\/\d{0,5})?$/.test(url.pathname + url.search + url.hash)
  ) {
    throw new TorcError(
      'invalid',
      `${FORM} without a query string; in a password, encode / ? # and % as %2F %3F %23 and %25`,
    );
  }
  return {
    host: url.hostname.replaceAll(/^\[|\]$/g, ''),
    port: url.port === '' ? SCHEME_PORT : Number(url.port),
    isTls: url.protocol === 'rediss:',
    user: decoded(url.username),
    password: decoded(url.password),
    bucket: url.pathname.length > 1 ? Number(url.pathname.slice(1)) : undefined,
  };
}

/** `host:port`, with brackets around an IPv6 address. */
export function formatHostPort(host: string, port: number): string {
  return `${host.includes(':') && !host.startsWith('[') ? `[${host}]` : host}:${port}`;
}

function decoded(part: string): string | undefined {
  try {
    return part === '' ? undefined : decodeURIComponent(part);
  } catch (error) {
    if (!(error instanceof URIError)) throw error;
    throw new TorcError('invalid', 'invalid URL: in the user name and the password, encode % as %25');
  }
}
