/** Reads an `s3://` location, and the settings that AWS's own tools take from the environment and the profile. */
import { readFile } from 'node:fs/promises';
import process from 'node:process';
import { InvalidArgumentError } from 'commander';
import { errorCodeOf } from '@torc/server/process/error-code';
import { type ConfigSection, type ConfigSections, type Credentials, readConfigSections } from './aws-sdk.ts';
import type { ProxySettings } from './proxy.ts';

export type Addressing = 'path' | 'virtual';

export interface S3Settings {
  readonly bucket: string;
  /** Empty, or ending in a slash. */
  readonly prefix: string;
  readonly region: string;
  /** Undefined for Amazon S3. */
  readonly endpoint: string | undefined;
  /** Default: `path`, until the store refuses it. */
  readonly addressing: Addressing | undefined;
  /** The certificate authorities to trust, in PEM format. */
  readonly ca: string | undefined;
  /**
   * The access keys from the environment. They take precedence over AWS_PROFILE, as in the AWS CLI (unlike the SDK).
   */
  readonly keys: Credentials | undefined;
  /** The profile that the environment names, if it names one. */
  readonly profileName: string | undefined;
  readonly proxies: ProxySettings;
}

/** Rejects with an `InvalidArgumentError` if the location or a setting is invalid. */
export async function readS3Settings(location: string, addressing: Addressing | undefined): Promise<S3Settings> {
  const [bucket = '', ...folders] = location.slice('s3://'.length).split('/').filter(Boolean);
  if (!/^[\w.-]+$/.test(bucket) || [bucket, ...folders].some((segment) => /^\.\.?$/.test(segment))) {
    throw new InvalidArgumentError('invalid S3 location: expected s3://bucket or s3://bucket/prefix');
  }
  const keys = keysInEnvironment();
  const profileName = variable('AWS_PROFILE') ?? variable('AWS_DEFAULT_PROFILE');
  const sections = await readConfigSections();
  const profile = sections[profileName ?? 'default'];
  const endpoint = configuredEndpoint(profile ?? {}, sections);
  // The SDK would silently fall back to the machine's role, or to Amazon's endpoint.
  const needsProfile = keys === undefined || (endpoint === undefined && profileName !== 'default');
  if (profile === undefined && profileName !== undefined && needsProfile) {
    throw new InvalidArgumentError(`there is no AWS profile "${profileName}": check AWS_PROFILE and AWS_CONFIG_FILE`);
  }
  const style = profile?.['s3.addressing_style'];
  return {
    bucket,
    prefix: folders.map((folder) => `${folder}/`).join(''),
    region: variable('AWS_REGION') ?? variable('AWS_DEFAULT_REGION') ?? profile?.['region'] ?? 'us-east-1',
    endpoint,
    addressing: addressing ?? (style === 'path' || style === 'virtual' ? style : undefined),
    ca: await readCaBundle(variable('AWS_CA_BUNDLE') ?? profile?.['ca_bundle']),
    keys,
    profileName,
    proxies: {
      http: variable('http_proxy') ?? variable('HTTP_PROXY'),
      https: variable('https_proxy') ?? variable('HTTPS_PROXY'),
      exceptions: variable('no_proxy') ?? variable('NO_PROXY'),
    },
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

function configuredEndpoint(profile: ConfigSection, sections: ConfigSections): string | undefined {
  const ignores = variable('AWS_IGNORE_CONFIGURED_ENDPOINT_URLS') ?? profile['ignore_configured_endpoint_urls'];
  if (ignores?.toLowerCase() === 'true') return undefined;
  for (const name of ['AWS_ENDPOINT_URL_S3', 'AWS_ENDPOINT_URL']) {
    const text = variable(name);
    if (text !== undefined) return parseEndpoint(name, text);
  }
  const services = profile['services'] === undefined ? {} : sections[`services.${profile['services']}`];
  if (services === undefined) {
    throw new InvalidArgumentError(
      `the AWS config has no section [services ${profile['services']}]: check the profile`,
    );
  }
  const text = services['s3.endpoint_url'] ?? profile['endpoint_url'];
  return text === undefined ? undefined : parseEndpoint('endpoint_url in the AWS profile', text);
}

function parseEndpoint(setting: string, text: string): string {
  if (/^https?:\/\/[^/@?#]+(\/[^?#]*)?$/i.test(text) && URL.canParse(text))
    return new URL(text).href.replace(/\/+$/, '');
  throw new InvalidArgumentError(
    `invalid ${setting}: expected https://host or http://host:port, and optionally a path`,
  );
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
  return process.env[name]?.trim() || undefined;
}
