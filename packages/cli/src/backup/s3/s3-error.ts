/** The error of a failed S3 request, and the classification of the providers' error codes. */

export type S3ErrorKind =
  /** The store is overloaded or temporarily unavailable. */
  | 'transient'
  /** The connection failed, or the reply is not a valid S3 reply. The endpoint may be wrong. */
  | 'no-reply'
  /** Connecting timed out, or the connection was idle for too long. */
  | 'stalled'
  | 'expired-token'
  | 'path-style-refused'
  | 'no-such-key'
  | 'no-such-bucket'
  /** A retention rule forbids deleting or replacing the object. */
  | 'locked'
  /** Any other failure that a retry cannot fix. */
  | 'refused';

export class S3Error extends Error {
  override readonly name = 'S3Error';
  readonly kind: S3ErrorKind;
  /** The store's error code. If there is none, the outcome is unknown: the request may still take effect. */
  readonly storeCode: string | undefined;
  /** The delay from the Retry-After header, or 0. */
  readonly retryAfterMs: number;

  constructor(kind: S3ErrorKind, message: string, storeCode?: string, retryAfterMs = 0) {
    super(message);
    this.kind = kind;
    this.storeCode = storeCode;
    this.retryAfterMs = retryAfterMs;
  }
}

const CODES: readonly (readonly [S3ErrorKind, readonly string[]])[] = [
  // These are transient although they can have a 4xx status.
  ['transient', ['RequestTimeout', 'OperationAborted', 'ConditionalRequestConflict', 'SlowDown']],
  // The request body was corrupted in transit.
  ['transient', ['IncompleteBody', 'BadDigest', 'XAmzContentSHA256Mismatch']],
  // The SDK corrects for the clock skew when it signs the retry.
  ['transient', ['RequestTimeTooSkewed']],
  // Errors of STS, the service that issues the credentials of roles.
  ['transient', ['Throttling', 'ThrottlingException', 'IDPCommunicationErrorException']],
  ['expired-token', ['ExpiredToken', 'TokenRefreshRequired']],
  // The first row has the codes of Alibaba and Tencent, the second those of Huawei and CoreWeave.
  ['path-style-refused', ['SecondLevelDomainForbidden', 'PathStyleDomainForbidden']],
  ['path-style-refused', ['VirtualHostDomainRequired', 'PathStyleRequestNotAllowed']],
  ['no-such-key', ['NoSuchKey']],
  ['no-such-bucket', ['NoSuchBucket']],
  // The codes of Google and Cloudflare. Amazon's Object Lock has none: a deletion succeeds, and the version remains.
  ['locked', ['RetentionPolicyNotMet', 'ObjectUnderActiveHold', 'ObjectLockedByBucketPolicy']],
];

/** Server errors are transient, except for 501 (not implemented) and 507 (insufficient storage). */
export function errorKindOf(status: number, code: string | undefined): S3ErrorKind {
  const known = CODES.find(([, codes]) => codes.includes(code ?? ''));
  if (known !== undefined) return known[0];
  const isTransient = [408, 429, 499].includes(status) || (status >= 500 && status !== 501 && status !== 507);
  return isTransient ? 'transient' : 'refused';
}
