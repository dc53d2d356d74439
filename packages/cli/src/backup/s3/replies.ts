/**
 * Validates S3 replies before the SDK parses them, and turns failures into `S3Error`s. S3 may send the status line
 * before it has finished the operation, so a reply with status 200 can contain an error or truncated XML. The SDK would
 * treat such a listing as complete, and such a write or deletion as successful.
 */
import { STATUS_CODES } from 'node:http';
import { errorKindOf, S3Error, type S3ErrorKind } from './s3-error.ts';
import type { HttpReply, HttpRequest } from './transport.ts';

/** Matches the start of an S3 error document or an HTML page. No backup file starts like this. */
const ERROR_DOCUMENT = /^\s*(<\?xml[^>]*>\s*)?<(Error|html|!DOCTYPE)[\s>]/i;
const INSPECTED_BYTES = 16_384;
const MAX_MESSAGE_CHARS = 600;
const ENTITIES: Readonly<Record<string, string>> = { amp: '&', lt: '<', gt: '>', quot: '"', apos: "'" };

/** Throws an `S3Error` unless the reply is a success. */
export function checkReply({ path, headers }: HttpRequest, reply: HttpReply): void {
  const start = reply.body.toString('utf8', 0, INSPECTED_BYTES);
  const isListing = /[?&]list-type=/.test(path);
  if (reply.status >= 300 || ERROR_DOCUMENT.test(start)) {
    const signedRegion = /Credential=.*?\/\d{8}\/([^/]*)\//.exec(headers['authorization'] ?? '')?.[1];
    throw errorIn(reply, start, isListing, signedRegion);
  }
  if (isListing) requireWholePage(reply.body.toString('utf8'));
}

/** Builds the error from selected XML elements only, because others may echo the session token. */
function errorIn(reply: HttpReply, xml: string, isListing: boolean, signedRegion: string | undefined): S3Error {
  const { status, headers } = reply;
  const [code, message, details, requestId = headers['x-amz-request-id'], region = headers['x-amz-bucket-region']] = [
    'Code',
    'Message',
    'Details',
    'RequestId',
    'Region',
  ].map((name) => textOf(elements(xml, name)[0]));
  if (status < 300 && code === undefined) return invalid(`an error page came with status ${status}`);
  const kind = kindOf(reply, code, isListing);
  const explanation = [message, details].filter(Boolean).join(' ').replace(/\.$/, '');
  const text = [
    `${status} ${code ?? STATUS_CODES[status] ?? 'error'}`,
    explanation === '' ? '' : `: ${explanation}`,
    requestId === undefined ? '' : ` (request ${requestId})`,
    kind === 'refused' ? adviceFor(status, region === signedRegion ? undefined : region) : '',
  ];
  return new S3Error(kind, text.join(''), code, 1000 * (Number(headers['retry-after']) || 0));
}

/** A 404 whose body has no S3 error code comes from a proxy, so it does not prove that the object is missing. */
function kindOf({ status, body }: HttpReply, code: string | undefined, isListing: boolean): S3ErrorKind {
  if (status < 300) return 'transient';
  if (status !== 404 || code === 'NoSuchBucket') return errorKindOf(status, code);
  if (code === undefined && body.length > 0) return 'no-reply';
  return isListing ? 'no-such-bucket' : 'no-such-key';
}

function adviceFor(status: number, otherRegion: string | undefined): string {
  if (otherRegion !== undefined) return `; the bucket is in another region: set AWS_REGION=${otherRegion}`;
  if (status < 400) return '; check AWS_REGION and AWS_ENDPOINT_URL';
  return status === 401 || status === 403 ? '; check the AWS_* variables and the permissions of the key or role' : '';
}

function invalid(problem: string): S3Error {
  return new S3Error('no-reply', problem);
}

/**
 * Decodes the XML entities in an element's content, and shortens it to one line. Returns `undefined` if it is empty.
 */
function textOf(content = ''): string | undefined {
  const text = content.replaceAll(/&(?:#(\d{1,5})|#x([\da-f]{1,4})|(\w+));/gi, (whole, decimal, hex, name: string) => {
    if (decimal === undefined && hex === undefined) return Object.hasOwn(ENTITIES, name) ? `${ENTITIES[name]}` : whole;
    return String.fromCodePoint(Number(decimal ?? `0x${hex}`));
  });
  return text.replaceAll(/\s+/g, ' ').slice(0, MAX_MESSAGE_CHARS) || undefined;
}

/** Throws an `S3Error` if a reply to ListObjectsV2 is malformed or incomplete. */
function requireWholePage(xml: string): void {
  const [page] = elements(xml, 'ListBucketResult');
  if (page === undefined) throw invalid('the listing is cut off, or is not a listing');
  const [[isTruncated], [token = ''], [keyCount], [error], objects] = [
    elements(page, 'IsTruncated'),
    elements(page, 'NextContinuationToken'),
    elements(page, 'KeyCount'),
    elements(page, 'Error'),
    elements(page, 'Contents'),
  ];
  if (error !== undefined) throw invalid(`the listing contains the error ${elements(error, 'Code').join()}`);
  if (isTruncated !== 'false' && (isTruncated !== 'true' || token === '')) {
    throw invalid('the listing may be incomplete, and has no continuation token');
  }
  if (keyCount !== undefined && Number(keyCount) > objects.length) {
    throw invalid(`the listing has only ${objects.length} of its ${keyCount} objects`);
  }
  if (objects.some((object) => ['Key', 'Size', 'LastModified'].some((name) => !elements(object, name)[0]))) {
    throw invalid('the listing has an object without a key, a size or a time');
  }
}

/** Returns the content of each element with this name. An object key cannot fake a tag, because XML escapes `<`. */
function elements(xml: string, name: string): string[] {
  const pattern = new RegExp(`<${name}(?:\\s[^>]*)?>(.*?)</${name}>`, 'gs');
  return Array.from(xml.matchAll(pattern), ([, content = '']) => content.trim());
}
