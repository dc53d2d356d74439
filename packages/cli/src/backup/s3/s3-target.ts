/**
 * Stores backups in S3-compatible storage at `s3://bucket/prefix`. Each file is one object, uploaded in one request.
 */
import { InvalidArgumentError } from 'commander';
import { BackupError, LockedFile } from '../backup-error.ts';
import type { BackupTargetFileInfo, BackupTarget } from '../target.ts';
import { Bucket, type Credentials } from './aws-sdk.ts';
import { CredentialSource } from './credential-source.ts';
import { checkReply } from './replies.ts';
import { RequestRetrier, RETRY_TIMING, type RetryTiming } from './request-retrier.ts';
import { S3Error, type S3ErrorKind } from './s3-error.ts';
import { type Addressing, readS3Settings, type S3Settings } from './settings.ts';
import { type AttemptLimits, createTransport, type Transport } from './transport.ts';

export interface S3TargetOptions {
  /** Receives messages about retries, at most one every few seconds. */
  readonly note: (line: string) => void;
  readonly addressing?: Addressing | undefined;
  readonly timing?: RetryTiming;
}

type BucketRequest<T> = (bucket: Bucket, key: string, limits: AttemptLimits) => Promise<T>;

export class S3Target implements BackupTarget {
  readonly location: string;
  keepsDeletedFiles = false;
  readonly #settings: S3Settings;
  readonly #transport: Transport;
  readonly #credentials: CredentialSource;
  readonly #retrier: RequestRetrier;
  #isPathStyle: boolean;
  /** The cached client. It is replaced when the credentials or the addressing style change. */
  #client: { readonly identity: string; readonly bucket: Bucket } | undefined;
  #unansweredWriteCount = 0;

  /** Rejects with an `InvalidArgumentError` if the location or the environment is invalid. It sends no request. */
  static async open(location: string, options: S3TargetOptions): Promise<S3Target> {
    return new S3Target(location, await readS3Settings(location, options.addressing), options);
  }

  private constructor(location: string, settings: S3Settings, { note, timing = RETRY_TIMING }: S3TargetOptions) {
    this.location = location;
    this.#settings = settings;
    this.#transport = createTransport(settings.ca, settings.proxies);
    this.#credentials = new CredentialSource(settings, this.#transport, note);
    this.#retrier = new RequestRetrier(timing, note);
    this.#isPathStyle = settings.addressing !== 'virtual';
  }

  get hasUnansweredWrites(): boolean {
    return this.#unansweredWriteCount > 0;
  }

  async list(folders: RegExp): Promise<BackupTargetFileInfo[]> {
    const files: BackupTargetFileInfo[] = [];
    const tokens = new Set<string | undefined>();
    // Strip the prefix by counting slashes, not characters, because some stores return keys in a different encoding.
    const prefixDepth = this.#settings.prefix.split('/').length - 1;
    let token: string | undefined;
    do {
      tokens.add(token);
      const page = await this.#request('list', '', async (bucket, prefix, limits) => {
        const next = await bucket.list(prefix, token, limits);
        if (next.nextToken === undefined || !tokens.has(next.nextToken)) return next;
        throw new S3Error('refused', 'the listing repeats a page');
      });
      for (const object of page.objects) {
        const [folder = '', file = '', ...deeper] = object.name.split('/').slice(prefixDepth);
        if (folders.test(folder) && file !== '' && deeper.length === 0)
          files.push({ ...object, name: `${folder}/${file}` });
      }
      token = page.nextToken;
    } while (token !== undefined);
    return files;
  }

  get(name: string): Promise<Uint8Array | undefined> {
    return this.#request('read', name, (bucket, key, limits) => unlessMissing(bucket.get(key, limits)));
  }

  put(name: string, chunks: readonly Uint8Array[]): Promise<void> {
    const bytes = Buffer.concat(chunks);
    return this.#request('write', name, async (bucket, key, limits) => {
      this.#unansweredWriteCount += 1;
      try {
        await bucket.put(key, bytes, limits);
        this.#unansweredWriteCount -= 1;
      } catch (error) {
        if (error instanceof S3Error && error.storeCode !== undefined) this.#unansweredWriteCount -= 1;
        // An earlier attempt whose reply was lost may have created the locked object. Equal content means success.
        const stored = isKind(error, 'locked') ? await unlessMissing(bucket.get(key, limits)) : undefined;
        if (stored === undefined || !bytes.equals(stored)) throw error;
      }
    });
  }

  /** Deleting a missing object succeeds. Amazon reports success for it, but Google returns 404. */
  async delete(name: string): Promise<void> {
    const isKept = await this.#request('delete', name, (bucket, key, limits) =>
      unlessMissing(bucket.delete(key, limits)),
    );
    if (isKept === true) this.keepsDeletedFiles = true;
  }

  hurry(reason: string): void {
    this.#retrier.hurry(reason);
  }

  async #request<T>(verb: string, name: string, request: BucketRequest<T>): Promise<T> {
    const subject = `cannot ${verb} ${this.location.replace(/\/+$/, '')}/${name}`;
    try {
      return await this.#retrier.run(subject, (limits) => this.#attempt(request, this.#settings.prefix + name, limits));
    } catch (error) {
      if (!(error instanceof Error) || error instanceof InvalidArgumentError) throw error;
      if (verb === 'list' && isKind(error, 'no-such-bucket')) {
        throw new BackupError(`the bucket of ${this.location} does not exist: create it first (${error.message})`);
      }
      const advice = isKind(error, 'path-style-refused') ? '; use --s3-addressing virtual' : '';
      throw new (isKind(error, 'locked') ? LockedFile : BackupError)(`${subject}: ${error.message}${advice}`);
    }
  }

  async #attempt<T>(request: BucketRequest<T>, key: string, limits: AttemptLimits): Promise<T> {
    const credentials = await this.#credentials.get();
    const mayChangeStyle = this.#isPathStyle && this.#settings.addressing === undefined;
    try {
      return await request(this.#bucketFor(credentials), key, limits);
    } catch (error) {
      if (isKind(error, 'expired-token')) this.#credentials.discard(credentials);
      if (!mayChangeStyle || !isKind(error, 'path-style-refused')) throw error;
      this.#isPathStyle = false;
      return this.#attempt(request, key, limits);
    }
  }

  #bucketFor(credentials: Credentials): Bucket {
    const [transport, isPathStyle] = [this.#transport, this.#isPathStyle];
    const identity = [credentials.accessKeyId, credentials.sessionToken, isPathStyle].join();
    if (this.#client?.identity !== identity) {
      const { bucket, region, endpoint, profileName } = this.#settings;
      const options = { bucket, region, endpoint, profileName, isPathStyle, credentials, transport, checkReply };
      this.#client = { identity, bucket: new Bucket(options) };
    }
    return this.#client.bucket;
  }
}

function isKind(error: unknown, kind: S3ErrorKind): boolean {
  return error instanceof S3Error && error.kind === kind;
}

function unlessMissing<T>(request: Promise<T>): Promise<T | undefined> {
  return request.catch((error: unknown) => {
    if (!isKind(error, 'no-such-key')) throw error;
    return undefined;
  });
}
