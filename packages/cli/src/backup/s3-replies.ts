/**
 * Checks the replies of S3 before the client library reads them. S3 may send the status before it has done the work, so
 * a reply with status 200 can contain an error, or invalid XML. The library would take such a listing for a complete
 * one, and such a write or deletion for a success.
 */

/** The start of an error document or of a web page, after any XML declaration. No file of a backup starts like this. */
const ERROR_DOCUMENT = /^\s*(<\?xml[^>]*>\s*)?<(Error|html|!DOCTYPE)[\s>]/i;
const INSPECTED_BYTES = 4096;

/** A failure that was reported with status 404. Unlike the others, it is not worth a retry. */
class NoSuchBucket extends Error {
  readonly status = 404;
}

/** Like `fetch`, but rejects if the body contradicts the status. */
export async function fetchAndValidateS3Reply(url: string | URL | Request, init?: RequestInit): Promise<Response> {
  // A signature is valid for one URL only, and status 303 would turn a write into a successful read.
  const response = await fetch(url, { ...init, redirect: 'manual' });
  if (!response.ok && response.status !== 404) return response;
  const body = Buffer.from(await response.arrayBuffer());
  const isListing = new URL(response.url).searchParams.has('list-type');
  const start = body.toString('utf8', 0, INSPECTED_BYTES);
  const [code] = elements(start, 'Code');
  if (!response.ok) {
    if (code === 'NoSuchBucket' && !isListing) throw new NoSuchBucket('S3 returned 404 – NoSuchBucket');
  } else if (ERROR_DOCUMENT.test(start)) {
    throw new Error(`S3 returned ${code ?? 'an error page'} with status ${response.status}`);
  } else if (isListing) requireWholePage(body.toString('utf8'));
  return new Response(body.length === 0 ? null : body, { status: response.status, headers: response.headers });
}

/** Checks a reply to ListObjectsV2. */
function requireWholePage(xml: string): void {
  const [page] = elements(xml, 'ListBucketResult');
  if (page === undefined) throw new Error('the listing is cut off, or is not a listing');
  const [[isTruncated], [token = ''], [keyCount], [error], objects] = [
    elements(page, 'IsTruncated'),
    elements(page, 'NextContinuationToken'),
    elements(page, 'KeyCount'),
    elements(page, 'Error'),
    elements(page, 'Contents'),
  ];
  if (error !== undefined) throw new Error(`the listing contains the error ${elements(error, 'Code').join()}`);
  if (isTruncated !== 'false' && (isTruncated !== 'true' || token === '')) {
    throw new Error('the listing may be incomplete, and has no continuation token');
  }
  if (keyCount !== undefined && Number(keyCount) > objects.length) {
    throw new Error(`the listing has only ${objects.length} of its ${keyCount} objects`);
  }
  if (objects.some((object) => ['Key', 'Size', 'LastModified'].some((name) => !elements(object, name)[0]))) {
    throw new Error('the listing has an object without a key, a size or a time');
  }
}

/** Returns the contents of the elements with this name. XML escapes `<` in text, so a key cannot imitate one. */
function elements(xml: string, name: string): string[] {
  const pattern = new RegExp(`<${name}(?:\\s[^>]*)?>(.*?)</${name}>`, 'gs');
  return Array.from(xml.matchAll(pattern), ([, content = '']) => content.trim());
}
