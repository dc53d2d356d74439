/**
 * Stores backups in S3-compatible storage, at `s3://bucket/prefix`. The credentials and the endpoint come only from the
 * environment variables that AWS's own tools read. Every file is one object, written with one request.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { InvalidArgumentError } from 'commander';
import { S3mini } from 's3mini';
import { BackupError } from './backup-error.ts';
import type { StoredFile, Target } from './target.ts';

const REQUEST_TIMEOUT_MS = 120_000;
const RETRY_DELAYS_MS = [200, 1000, 4000];

type Environment = Readonly<Record<string, string | undefined>>;

export class S3Target implements Target {
  readonly location: string;
  readonly #client: S3mini;
  /** Empty, or ending in a slash. */
  readonly #prefix: string;

  /** Throws an `InvalidArgumentError` if the location or the environment is invalid. */
  constructor(location: string, environment: Environment) {
    const variable = (name: string): string | undefined => environment[name]?.trim() || undefined;
    const [bucket = '', ...folders] = location.slice('s3://'.length).split('/').filter(Boolean);
    if (!/^[\w.-]+$/.test(bucket) || folders.some((folder) => /^\.\.?$/.test(folder))) {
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
    this.#client = new S3mini({
      accessKeyId,
      secretAccessKey,
      endpoint,
      region,
      requestAbortTimeout: REQUEST_TIMEOUT_MS,
    });
  }

  async list(folders: RegExp): Promise<StoredFile[]> {
    const objects = await this.#attempt('list', '', () => this.#client.listObjects('/', this.#prefix));
    if (objects === null) throw new BackupError(`the bucket of ${this.location} does not exist: create it first`);
    return objects.flatMap(({ Key, Size, LastModified }) => {
      const name = Key.slice(this.#prefix.length);
      const [folder = '', file = '', ...deeper] = name.split('/');
      if (!folders.test(folder) || file === '' || deeper.length > 0) return [];
      // The client's types promise a number and a date, but it passes on the text of the response.
      return [{ name, sizeBytes: Number(String(Size)), modifiedMs: new Date(LastModified).getTime() }];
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

  /** Repeats a request after a network error, a server error or throttling. All requests are idempotent. */
  async #attempt<T>(verb: string, name: string, request: (key: string) => Promise<T>): Promise<T> {
    for (let failures = 0; ; failures += 1) {
      try {
        return await request(this.#prefix + name);
      } catch (error) {
        if (!(error instanceof Error)) throw error;
        const status = 'status' in error ? Number(error.status) : 500;
        const delayMs = status >= 500 || status === 429 ? RETRY_DELAYS_MS[failures] : undefined;
        if (delayMs === undefined) {
          const advice = status === 403 ? '; check the AWS_* variables and the permissions of the key' : '';
          throw new BackupError(
            `cannot ${verb} ${this.location.replace(/\/+$/, '')}/${name}: ${error.message}${advice}`,
          );
        }
        await sleep(delayMs);
      }
    }
  }
}
