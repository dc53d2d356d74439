/** Reads an `s3://` location, and the settings that AWS's own tools take from the environment and the profile. */
import { readFile } from 'node:fs/promises';
import { env } from 'node:process';
import { InvalidArgumentError } from 'commander';
import { errorCodeOf } from '@torc/server/process/error-code';
import { type Credentials, readProfile } from './aws-sdk.ts';

export type Addressing = 'path' | 'virtual';

export interface S3Settings {
  readonly bucket: string;
  /** Empty, or ending in a slash. */
  readonly prefix: string;
  readonly region: string;
  readonly endpoint: string | undefined;
  /** Default: `path`, until the store refuses it. */
  readonly addressing: Addressing | undefined;
  /** The certificate authorities to trust, in PEM format. */
  readonly ca: string | undefined;
  /**
   * The access keys from the environment. They take precedence over AWS_PROFILE, as in the AWS CLI (unlike the SDK).
   */
  readonly keys: Credentials | undefined;
  /**
   * Whether a profile applies. With keys in the environment, the default one does not: it may be for another account.
   */
  readonly usesProfile: boolean;
}

/** Rejects with an `InvalidArgumentError` if the location or a setting is invalid. */
export async function readS3Settings(location: string, addressing: Addressing | undefined): Promise<S3Settings> {
  const [bucket = '', ...folders] = location.slice('s3://'.length).split('/').filter(Boolean);
  if (!/^[\w.-]+$/.test(bucket) || [bucket, ...folders].some((segment) => /^\.\.?$/.test(segment))) {
    throw new InvalidArgumentError('invalid S3 location: expected s3://bucket or s3://bucket/prefix');
  }
  const [keys, profileName] = [keysInEnvironment(), variable('AWS_PROFILE')];
  const usesProfile = keys === undefined || profileName !== undefined;
  const profile = usesProfile ? await readProfile(profileName ?? 'default') : undefined;
  // The SDK would silently fall back to the machine's role, which is not the identity that the user asked for.
  if (profile === undefined && profileName !== undefined && keys === undefined) {
    throw new InvalidArgumentError(`there is no AWS profile "${profileName}": check AWS_PROFILE and AWS_CONFIG_FILE`);
  }
  const style = profile?.['s3.addressing_style'];
  return {
    bucket,
    prefix: folders.map((folder) => `${folder}/`).join(''),
    region: variable('AWS_REGION') ?? variable('AWS_DEFAULT_REGION') ?? profile?.['region'] ?? 'us-east-1',
    endpoint: endpointInEnvironment(),
    addressing: addressing ?? (style === 'path' || style === 'virtual' ? style : undefined),
    ca: await readCaBundle(variable('AWS_CA_BUNDLE') ?? profile?.['ca_bundle']),
    keys,
    usesProfile,
  };
}

function keysInEnvironment(): Credentials | undefined {
  const [accessKeyId, secretAccessKey] = [variable('AWS_ACCESS_KEY_ID'), variable('AWS_SECRET_ACCESS_KEY')];
  if (accessKeyId === undefined && secretAccessKey === undefined) return undefined;
  if (accessKeyId === undefined || secretAccessKey === undefined) {
    throw new InvalidArgumentError('incomplete S3 credentials: set both AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY');
  }
  return { accessKeyId, secretAccessKey, sessionToken: variable('AWS_SESSION_TOKEN') };
}

function endpointInEnvironment(): string | undefined {
  const endpoint = variable('AWS_ENDPOINT_URL_S3') ?? variable('AWS_ENDPOINT_URL');
  if (endpoint === undefined) return undefined;
  if (/^https?:\/\/[^/@]+\/*$/.test(endpoint) && URL.canParse(endpoint)) return new URL(endpoint).origin;
  throw new InvalidArgumentError('invalid AWS_ENDPOINT_URL: expected https://host or http://host:port');
}

async function readCaBundle(path: string | undefined): Promise<string | undefined> {
  if (path === undefined) return undefined;
  const text = await readFile(path, 'utf8').catch((error: unknown) => {
    if (errorCodeOf(error) === '') throw error;
    throw new InvalidArgumentError(`cannot read the AWS_CA_BUNDLE ${path}: ${errorCodeOf(error)}`);
  });
  if (/-----BEGIN (TRUSTED )?CERTIFICATE-----/.test(text)) return text;
  throw new InvalidArgumentError(`the AWS_CA_BUNDLE ${path} has no certificate in PEM format`);
}

function variable(name: string): string | undefined {
  return env[name]?.trim() || undefined;
}
