/**
 * Supplies the credentials for each attempt: the keys in the environment, or else those of AWS's chain (profile, web
 * identity, container role, instance role). The chain renews temporary ones before they expire.
 */
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import type { IncomingMessage } from 'node:http';
import { InvalidArgumentError } from 'commander';
import { credentialChain, type Credentials } from './aws-sdk.ts';
import { errorKindOf, S3Error } from './s3-error.ts';
import type { S3Settings } from './settings.ts';
import type { Transport } from './transport.ts';

/** Matches the chain's messages about sources that are simply not configured. They are left out of error messages. */
const NOT_CONFIGURED =
  /environment variable cred|^Skipping SSO|^AWS_PROFILE is set|\[default\]|^Profile default |not specified|disabled$/;

const HTTP_RESPONSES = 'http.client.response.finish';

export class CredentialSource {
  readonly #createChain: () => () => Promise<Credentials>;
  readonly #skipReasons = new Set<string>();
  #chain: () => Promise<Credentials>;
  #latest: Credentials | undefined;
  #expiredToken: string | undefined;

  constructor(settings: S3Settings, transport: Transport, note: (line: string) => void) {
    const { keys } = settings;
    const onSkipped = (reason: string): void => {
      if (!NOT_CONFIGURED.test(reason)) this.#skipReasons.add(reason);
    };
    this.#createChain = () =>
      keys === undefined ? credentialChain(settings, transport, onSkipped, note) : () => Promise.resolve(keys);
    this.#chain = this.#createChain();
  }

  /** Rejects with an `InvalidArgumentError` if no credentials are found, and with an `S3Error` if a source fails. */
  async get(): Promise<Credentials> {
    const credentials = await this.#askChain();
    this.#skipReasons.clear();
    this.#latest = credentials;
    const { sessionToken, expiration } = credentials;
    if (sessionToken !== undefined && sessionToken === this.#expiredToken && expiration === undefined) {
      throw new S3Error('refused', 'the session token has expired: get a new one, or use a role, which is renewed');
    }
    return credentials;
  }

  /** Drops credentials that the store has rejected as expired. Recreating the chain clears its cache. */
  discard({ sessionToken }: Credentials): void {
    if (sessionToken !== this.#latest?.sessionToken) return;
    this.#expiredToken = sessionToken;
    this.#chain = this.#createChain();
  }

  /**
   * The chain treats a failing container or instance service as an absent one, and reaches them without Torc's
   * transport. Only Node.js's diagnostics show that such a service exists, and is unavailable for now.
   */
  async #askChain(): Promise<Credentials> {
    let outageStatus: number | undefined;
    const observe = (message: unknown): void => {
      const { statusCode = 0 } = (message as { readonly response: IncomingMessage }).response;
      if (errorKindOf(statusCode, undefined) === 'transient') outageStatus = statusCode;
    };
    subscribe(HTTP_RESPONSES, observe);
    try {
      return await this.#chain();
    } catch (error) {
      const failure = this.#explain(error as Error);
      if (outageStatus === undefined || (failure instanceof S3Error && failure.kind === 'transient')) throw failure;
      this.#chain = this.#createChain();
      // This kind gets only a few attempts, because a machine without a role may answer in the same way forever.
      throw new S3Error('no-reply', `cannot get AWS credentials: the credential service answered ${outageStatus}`);
    } finally {
      unsubscribe(HTTP_RESPONSES, observe);
    }
  }

  #explain(error: Error & { readonly $metadata?: { readonly httpStatusCode?: number } }): Error {
    const isRenewal = this.#latest !== undefined;
    const reasons = [...this.#skipReasons].join('; ');
    this.#skipReasons.clear();
    const isChainExhausted = error.message.startsWith('Could not load credentials from any');
    if (isChainExhausted && !isRenewal) {
      const advice = 'set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE, or give this machine a role';
      return new InvalidArgumentError(`S3 needs credentials: ${advice}${reasons === '' ? '' : ` (${reasons})`}`);
    }
    const status = error.$metadata?.httpStatusCode;
    const cause = status === undefined ? (isChainExhausted && reasons) || error.message : `${status} ${error}`;
    const message = `cannot ${isRenewal ? 'renew the' : 'get'} AWS credentials: ${cause}`;
    // A failed renewal is retried, because a source that worked before is likely to recover.
    if (isRenewal || errorKindOf(status ?? 0, error.name) === 'transient') return new S3Error('transient', message);
    return new S3Error(error instanceof S3Error ? error.kind : 'refused', message);
  }
}
