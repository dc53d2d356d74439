/**
 * Wraps the AWS SDK, and is the only file that imports it. The SDK resolves credentials and endpoints, signs requests
 * and parses listings, while Torc supplies the HTTP transport and the retries. For the npm package, this file is
 * bundled with the SDK (`tools/pack/aws-bundle.ts`), so it may import only types from the rest of Torc.
 */
import { createHash, getFips } from 'node:crypto';
import { Readable } from 'node:stream';
import {
  DeleteObjectCommand,
  GetObjectCommand,
  ListObjectsV2Command,
  PutObjectCommand,
  S3Client,
} from '@aws-sdk/client-s3';
import { defaultProvider } from '@aws-sdk/credential-provider-node';
import { parseKnownFiles } from '@smithy/core/config';
import { buildQueryString, type HttpRequest as SdkRequest, HttpResponse } from '@smithy/core/protocols';
import type { BackupTargetFileInfo } from '../target.ts';
import type { AttemptLimits, HttpReply, HttpRequest, Transport } from './transport.ts';

/** Overrides `defaults_mode = auto` in a profile, with which every client would query the instance metadata service. */
const CLIENT_DEFAULTS = { defaultsMode: 'legacy' } as const;

export interface Credentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string | undefined;
  readonly expiration?: Date | undefined;
}

/** The settings of a profile or a `services` section. A nested one has a name such as `s3.addressing_style`. */
export type ConfigSection = Readonly<Record<string, string | undefined>>;
/** Profiles are listed by their names, and `services` sections as `services.NAME`. */
export type ConfigSections = Readonly<Record<string, ConfigSection | undefined>>;

export interface BucketOptions {
  readonly bucket: string;
  readonly region: string;
  /** Default: Amazon's. */
  readonly endpoint: string | undefined;
  readonly profileName: string | undefined;
  readonly isPathStyle: boolean;
  readonly credentials: Credentials;
  readonly transport: Transport;
  /** Called with each reply before the SDK parses it. Throws if the request has failed. */
  readonly checkReply: (request: HttpRequest, reply: HttpReply) => void;
}

export interface ListingPage {
  /** Each `name` is the full object key, including the prefix. */
  readonly objects: readonly BackupTargetFileInfo[];
  readonly nextToken: string | undefined;
}

/** Reads AWS's config and credentials files. */
export function readConfigSections(): Promise<ConfigSections> {
  return parseKnownFiles({ ignoreCache: true });
}

/**
 * Returns AWS's default credential chain, which caches credentials and renews them before they expire. The chain's
 * final error does not say why each source failed, so the reasons are taken from its debug log and passed to
 * `onSkipped`.
 */
export function credentialChain(
  { region, profileName }: Pick<BucketOptions, 'region' | 'profileName'>,
  transport: Transport,
  onSkipped: (reason: string) => void,
  warn: (text: string) => void,
): () => Promise<Credentials> {
  const debug = (text: unknown): void => {
    const reason = /^@smithy\/property-provider -> (.*)/.exec(String(text))?.[1];
    if (reason !== undefined) onSkipped(reason);
  };
  return defaultProvider({
    ...profileOption(profileName),
    ignoreCache: true,
    logger: { debug, info: () => {}, warn, error: () => {} },
    clientConfig: {
      ...CLIENT_DEFAULTS,
      ...profileOption(profileName),
      requestHandler: requestHandler(transport, () => {}),
    },
    parentClientConfig: { region },
  });
}

/** A client for one bucket. Each method sends a single request, without retries. */
export class Bucket {
  readonly #name: string;
  readonly #client: S3Client;

  constructor({
    bucket,
    region,
    endpoint,
    profileName,
    isPathStyle,
    credentials,
    transport,
    checkReply,
  }: BucketOptions) {
    const { accessKeyId, secretAccessKey, sessionToken } = credentials;
    const isFreeFormRegion = endpoint !== undefined && !/^[a-z\d]+(-[a-z\d]+)*$/i.test(region);
    this.#name = bucket;
    this.#client = new S3Client({
      ...CLIENT_DEFAULTS,
      ...(endpoint === undefined ? {} : { endpoint, useFipsEndpoint: false, useDualstackEndpoint: false }),
      ...profileOption(profileName),
      // `readS3Settings` has already chosen among them.
      ignoreConfiguredEndpointUrls: true,
      region: isFreeFormRegion ? 'us-east-1' : region,
      forcePathStyle: isPathStyle,
      credentials: { accessKeyId, secretAccessKey, ...(sessionToken === undefined ? {} : { sessionToken }) },
      requestHandler: requestHandler(transport, checkReply),
      maxAttempts: 1,
      retryMode: 'standard',
      expectContinueHeader: false,
      // Many other providers reject the CRC headers that the SDK sends by default.
      requestChecksumCalculation: 'WHEN_REQUIRED',
      responseChecksumValidation: 'WHEN_REQUIRED',
    });
    if (isFreeFormRegion) signForRegion(this.#client, region);
    omitOperationName(this.#client);
  }

  async list(prefix: string, token: string | undefined, limits: AttemptLimits): Promise<ListingPage> {
    const command = new ListObjectsV2Command({ Bucket: this.#name, Prefix: prefix, ContinuationToken: token });
    const { Contents = [], IsTruncated, NextContinuationToken } = await this.#client.send(command, optionsOf(limits));
    const objects = Contents.map(({ Key = '', Size = 0, LastModified }) => ({
      name: Key,
      sizeBytes: Size,
      modifiedMs: Number(LastModified),
    }));
    return { objects, nextToken: IsTruncated === true ? NextContinuationToken : undefined };
  }

  async get(key: string, limits: AttemptLimits): Promise<Uint8Array> {
    const { Body } = await this.#client.send(new GetObjectCommand({ Bucket: this.#name, Key: key }), optionsOf(limits));
    return (await Body?.transformToByteArray()) ?? new Uint8Array(0);
  }

  /** Sends a checksum, which Object Lock requires. It is MD5, which all providers accept, except in FIPS mode. */
  async put(key: string, bytes: Uint8Array, limits: AttemptLimits): Promise<void> {
    const digest = (algorithm: string): string => createHash(algorithm).update(bytes).digest('base64');
    const checksum = getFips() === 1 ? { ChecksumSHA256: digest('sha256') } : { ContentMD5: digest('md5') };
    const command = new PutObjectCommand({ Bucket: this.#name, Key: key, Body: bytes, ...checksum });
    await this.#client.send(command, optionsOf(limits));
  }

  /** Returns true if the bucket is versioned, in which case the object remains as a noncurrent version. */
  async delete(key: string, limits: AttemptLimits): Promise<boolean> {
    const command = new DeleteObjectCommand({ Bucket: this.#name, Key: key });
    return (await this.#client.send(command, optionsOf(limits))).DeleteMarker === true;
  }
}

/** The SDK itself does not know AWS_DEFAULT_PROFILE. */
function profileOption(profile: string | undefined): { readonly profile?: string } {
  return profile === undefined ? {} : { profile };
}

/**
 * Makes the client sign requests for a region name that the SDK would reject. The SDK requires a valid host name label,
 * whereas other stores allow any name, such as `rack_1`.
 */
function signForRegion({ config }: S3Client, signingRegion: string): void {
  const resolve = config.endpointProvider;
  config.endpointProvider = (parameters, context) => {
    const endpoint = resolve(parameters, context);
    const authSchemes = endpoint.properties?.authSchemes?.map((scheme) => ({ ...scheme, signingRegion })) ?? [];
    return { ...endpoint, properties: { authSchemes } } as typeof endpoint;
  };
}

/** Removes the SDK's query parameter `x-id`, which Amazon does not need and some other stores reject. */
function omitOperationName({ middlewareStack }: S3Client): void {
  middlewareStack.add(
    (next) => (args) => {
      delete (args.request as SdkRequest).query['x-id'];
      return next(args);
    },
    { step: 'build' },
  );
}

/** The options that the SDK forwards from `S3Client.send` to the request handler. */
interface HandlerOptions {
  readonly abortSignal?: AbortSignal;
  readonly requestTimeout?: number;
}

function optionsOf({ signal, idleTimeoutMs }: AttemptLimits): HandlerOptions {
  return { abortSignal: signal, requestTimeout: idleTimeoutMs };
}

function requestHandler(transport: Transport, checkReply: BucketOptions['checkReply']): Record<string, unknown> {
  const handle = async (signed: SdkRequest, options: HandlerOptions = {}): Promise<{ response: HttpResponse }> => {
    const { protocol, hostname, port, method, headers } = signed;
    const path = [signed.path, buildQueryString(signed.query)].filter(Boolean).join('?');
    const given = (signed.body ?? '') as string | Uint8Array;
    const body = typeof given === 'string' ? Buffer.from(given) : given;
    const request = { protocol, hostname, port, method, path, headers, body };
    const reply = await transport(request, { signal: options.abortSignal, idleTimeoutMs: options.requestTimeout });
    const response = new HttpResponse({
      statusCode: reply.status,
      headers: reply.headers,
      body: Readable.from([reply.body], { objectMode: false }),
    });
    try {
      checkReply(request, reply);
    } catch (error) {
      // The SDK's signer uses the Date header of `$response` to correct for clock skew.
      throw Object.assign(error as Error, { $response: response });
    }
    return { response };
  };
  return { handle };
}
