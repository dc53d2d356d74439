/**
 * Stores backups in S3-compatible storage, at `s3://bucket/prefix`. The credentials and the endpoint come only from the
 * environment variables that AWS's own tools read. Every file is one object, written with one request.
 */
import { InvalidArgumentError } from 'commander';
import { type ListObject, S3mini } from 's3mini';
import { retry, RETRY_POLICIES, type RetryPolicy } from '../retry.ts';
import { BackupError } from './backup-error.ts';
import { fetchAndValidateS3Reply } from './s3-replies.ts';
import type { BackupTargetFileInfo, BackupTarget } from './target.ts';

const REQUEST_TIMEOUT_MS = 120_000;
const PAGE_KEYS = 1000;

type Environment = Readonly<Record<string, string | undefined>>;

export class S3Target implements BackupTarget {
  readonly location: string;
  readonly #client: S3mini;
  /** Empty, or ending in a slash. */
  readonly #prefix: string;
  readonly #retryPolicy: RetryPolicy;

  /** Throws an `InvalidArgumentError` if the location or the environment is invalid. */
  constructor(location: string, environment: Environment, retryPolicy: RetryPolicy = RETRY_POLICIES.objectStore) {
    const variable = (name: string): string | undefined => environment[name]?.trim() || undefined;
    const [bucket = '', ...folders] = location.slice('s3://'.length).split('/').filter(Boolean);
    if (!/^[\w.-]+$/.test(bucket) || [bucket, ...folders].some((segment) => /^\.\.?$/.test(segment))) {
      throw new InvalidArgumentError('invalid S3 location: expected s3://bucket or s3://bucket/prefix');
    }
    const [accessKeyId, secretAccessKey] = [variable('AWS_ACCESS_KEY_ID'), variable('AWS_SECRET_ACCESS_KEY')];
    if (accessKeyId === undefined || secretAccessKey === undefined) {
      throw new InvalidArgumentError('S3 needs credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY');
    }
    if (variable('AWS_SESSION_TOKEN') !== undefined) {
      throw new InvalidArgumentError('temporary S3 credentials are not supported: use a key without AWS_SESSION_TOKEN');
    }
    const region = variable('AWS_REGION') ?? variable('AWS_DEFAULT_REGION') ?? 'us-east-1';
    const service =
      variable('AWS_ENDPOINT_URL_S3') ?? variable('AWS_ENDPOINT_URL') ?? `https://s3.${region}.amazonaws.com`;
    if (!/^https?:\/\/[^/@]+\/*$/.test(service) || !URL.canParse(service)) {
      throw new InvalidArgumentError('invalid AWS_ENDPOINT_URL: expected https://host or http://host:port');
    }
    const endpoint = new URL(bucket, new URL(service).origin).href;
    this.location = location;
    this.#prefix = folders.map((folder) => `${folder}/`).join('');
    this.#retryPolicy = retryPolicy;
    this.#client = new S3mini({
      accessKeyId,
      secretAccessKey,
      endpoint,
      region,
      requestAbortTimeout: REQUEST_TIMEOUT_MS,
      fetch: fetchAndValidateS3Reply,
    });
  }

  async list(folders: RegExp): Promise<BackupTargetFileInfo[]> {
    const objects = await this.#attempt('list', '', (prefix) => this.#listObjects(prefix));
    if (objects === undefined) throw new BackupError(`the bucket of ${this.location} does not exist: create it first`);
    // The client leaves some XML escapes in a key, so the length of the prefix in it is unknown.
    const prefixDepth = this.#prefix.split('/').length - 1;
    return objects.flatMap(({ Key, Size, LastModified }) => {
      const [folder = '', file = '', ...deeper] = Key.split('/').slice(prefixDepth);
      const name = `${folder}/${file}`;
      if (!folders.test(folder) || file === '' || deeper.length > 0) return [];
      return [{ name, sizeBytes: Size, modifiedMs: LastModified.getTime() }];
    });
  }

  async get(name: string): Promise<Uint8Array | undefined> {
    const body = await this.#attempt('read', name, (key) => this.#client.getObjectArrayBuffer(key));
    return body === null ? undefined : new Uint8Array(body);
  }

  put(name: string, chunks: readonly Uint8Array[]): Promise<void> {
    const bytes = Buffer.concat(chunks);
    return this.#attempt('write', name, async (key) => {
      await (await this.#client.putObject(key, bytes)).arrayBuffer();
    });
  }

  delete(name: string): Promise<void> {
    return this.#attempt('delete', name, async (key) => {
      if (!(await this.#client.deleteObject(key))) throw new Error('the storage did not confirm the deletion');
    });
  }

  /** Resolves to `undefined` if there is no such bucket. */
  async #listObjects(prefix: string): Promise<ListObject[] | undefined> {
    const objects: ListObject[] = [];
    const tokens = new Set<string | undefined>();
    let token: string | undefined;
    do {
      if (tokens.has(token)) throw new Error('the listing repeats a page');
      tokens.add(token);
      const page = await this.#client.listObjectsPaged('/', prefix, PAGE_KEYS, token);
      if (!page?.objects) return undefined;
      objects.push(...page.objects);
      token = page.nextContinuationToken;
    } while (token !== undefined);
    return objects;
  }

  /** Repeats a request after a network error, a server error or throttling. All requests are idempotent. */
  async #attempt<T>(verb: string, name: string, request: (key: string) => Promise<T>): Promise<T> {
    try {
      return await retry(this.#retryPolicy, isTransient, () => request(this.#prefix + name));
    } catch (error) {
      if (!(error instanceof Error)) throw error;
      const advice = statusOf(error) === 403 ? '; check the AWS_* variables and the permissions of the key' : '';
      throw new BackupError(`cannot ${verb} ${this.location.replace(/\/+$/, '')}/${name}: ${error.message}${advice}`);
    }
  }
}

function isTransient(error: unknown): boolean {
  return error instanceof Error && (statusOf(error) >= 500 || statusOf(error) === 429);
}

/** A failure without an HTTP status, such as a network error, counts as a server error. */
function statusOf(error: Error): number {
  return 'status' in error ? Number(error.status) : 500;
}
