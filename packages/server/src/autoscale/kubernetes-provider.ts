/**
 * The provider `kubernetes`: uses the scale subresource of a StatefulSet whose pod names are the node names.
 *
 * 1. The count changes by one, and only if the affected pod is the intended node. A StatefulSet always deletes its last
 *    pod, which could otherwise be an active member.
 * 2. An update carries the version that was read, so the API server rejects it if the count has changed meanwhile.
 * 3. Requests go only to the server named in the policy. Neither the environment nor a redirect can change that.
 * 4. With `volumeClaim`, the provider deletes the claim of the pod that it stops. `whenScaled: Delete` would do the
 *    same, but would also delete the volumes of members whenever anything else lowers the count.
 */
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import type { IncomingMessage } from 'node:http';
import { parseJson } from '@torc/node/documents/json-checks';
import { type ManagedNode, type NodeProvider, ProviderError } from '@torc/control/autoscale/provider';
import { lookupHost } from '../net/host-resolver.ts';
import { decodeTextFile } from '../process/decode-text-file.ts';

const MAX_ANSWER_BYTES = 1024 * 1024;
const CONFLICT_ATTEMPTS = 3;
const SHOWN_CHARS = 500;

const NOT_FOUND = 404;
const CONFLICT = 409;

export interface KubernetesSettings {
  readonly kind: 'kubernetes';
  /** The URL of the Kubernetes API server. It may include a path prefix. */
  readonly server: string;
  readonly namespace: string;
  readonly statefulSet: string;
  /** The name of the StatefulSet's template for volume claims. Without it no claim is deleted. */
  readonly volumeClaim?: string | undefined;
  /**
   * The paths of the API token and the CA certificate. Both files are read for each request, because Kubernetes rotates
   * them.
   */
  readonly tokenFile: string | undefined;
  readonly caFile: string | undefined;
  /** Timeout of one request. */
  readonly timeoutMs: number;
}

/** An `autoscaling/v1` Scale, or the Status of a failure. */
interface ApiObject {
  readonly kind?: unknown;
  readonly spec?: { readonly replicas?: unknown };
  readonly message?: unknown;
}

interface ApiResponse {
  readonly status: number;
  readonly text: string;
}

export class KubernetesProvider implements NodeProvider {
  readonly prefix: string;
  readonly firstNumber = 0;
  readonly #settings: KubernetesSettings;
  readonly #url: URL;

  constructor(settings: KubernetesSettings) {
    const { namespace, statefulSet } = settings;
    this.prefix = `${statefulSet}-`;
    this.#settings = settings;
    this.#url = this.#urlOf(`/apis/apps/v1/namespaces/${namespace}/statefulsets/${statefulSet}/scale`);
  }

  start({ number }: ManagedNode): Promise<void> {
    return this.#scale(number, number + 1, (replicas) => replicas > number);
  }

  async stop({ name, number }: ManagedNode): Promise<void> {
    // Pod 0 is never stopped. A request to stop it indicates a misconfiguration: either its node joined the ring under
    // a name other than the pod name, or the autoscaling policy names the wrong StatefulSet.
    if (number === 0)
      throw new ProviderError(
        `cannot stop the first pod: no member is named ${this.prefix}0; check that members are named after their pods`,
      );
    await this.#scale(number + 1, number, (replicas) => replicas <= number);
    const { volumeClaim } = this.#settings;
    if (volumeClaim !== undefined) await this.#deleteClaim(`${volumeClaim}-${name}`);
  }

  /** Deletes a pod's persistent volume claim. Kubernetes defers the deletion until the pod has terminated. */
  async #deleteClaim(claim: string): Promise<void> {
    const url = this.#urlOf(`/api/v1/namespaces/${this.#settings.namespace}/persistentvolumeclaims/${claim}`);
    const answer = await this.#request('DELETE', url);
    if (!isSuccess(answer) && answer.status !== NOT_FOUND)
      throw failure(url, answer, 'the persistent volume claim was not deleted');
  }

  #urlOf(path: string): URL {
    return new URL(this.#settings.server.replace(/\/+$/, '') + path);
  }

  async #scale(from: number, to: number, isDone: (replicas: number) => boolean): Promise<void> {
    for (let attempt = 1; ; attempt += 1) {
      const scale = this.#scaleOf(await this.#request('GET', this.#url));
      // The Kubernetes API omits the `replicas` field when its value is 0.
      const replicas = scale.spec?.replicas ?? 0;
      if (typeof replicas !== 'number') throw new ProviderError(`${this.#url.href} returned no replica count`);
      if (isDone(replicas)) return;
      if (replicas !== from) {
        const set = `the StatefulSet ${this.#settings.statefulSet} has ${replicas} replicas`;
        throw new ProviderError(`${set} instead of ${from}: scale the StatefulSet to the number of ring members`);
      }
      const answer = await this.#request('PUT', this.#url, JSON.stringify({ ...scale, spec: { replicas: to } }));
      if (answer.status === CONFLICT && attempt < CONFLICT_ATTEMPTS) continue;
      this.#scaleOf(answer);
      return;
    }
  }

  #scaleOf(answer: ApiResponse): ApiObject {
    const object = objectOf(answer.text);
    if (isSuccess(answer) && object.kind === 'Scale') return object;
    throw failure(this.#url, answer, 'the response is not a Scale object');
  }

  async #request(method: 'GET' | 'PUT' | 'DELETE', url: URL, body?: string): Promise<ApiResponse> {
    const { caFile, timeoutMs, tokenFile } = this.#settings;
    // Importing `node:http` also loads Node.js's `fetch`, which would slow down the start of every node.
    const { request: send } = await (url.protocol === 'https:' ? import('node:https') : import('node:http'));
    const signal = AbortSignal.timeout(timeoutMs);
    try {
      const [token, ca] = await Promise.all([textIn(tokenFile), textIn(caFile)]);
      const headers = {
        accept: 'application/json',
        ...(body !== undefined && { 'content-type': 'application/json' }),
        ...(token !== undefined && { authorization: `Bearer ${token}` }),
      };
      // Use no HTTP agent, because Node.js's global agent may be configured to use a proxy.
      const options = { method, headers, ca, signal, agent: false, lookup: lookupHost };
      const request = send(url, options);
      // An error after the response headers also fails the body stream, and is handled there.
      request.on('error', () => {});
      const [response] = (await once(request.end(body), 'response')) as [IncomingMessage];
      let text = '';
      for await (const chunk of response.setEncoding('utf8') as AsyncIterable<string>) {
        text += chunk;
        if (text.length > MAX_ANSWER_BYTES) throw new Error('the Kubernetes API response is too large');
      }
      return { status: response.statusCode ?? 0, text };
    } catch (error) {
      const why = signal.aborted ? `no response within ${timeoutMs / 1000} s` : (error as Error).message;
      throw new ProviderError(`request to ${url.origin} failed: ${why}`);
    }
  }
}

function isSuccess({ status }: ApiResponse): boolean {
  return status >= 200 && status < 300;
}

/** `fallback` is the reason to report if the server gives none. */
function failure(url: URL, { status, text }: ApiResponse, fallback: string): ProviderError {
  const { message } = objectOf(text);
  const why = typeof message === 'string' ? message.slice(0, SHOWN_CHARS) : fallback;
  return new ProviderError(`${url.href} returned ${status}: ${why}`);
}

async function textIn(path: string | undefined): Promise<string | undefined> {
  return path === undefined ? undefined : decodeTextFile(await readFile(path)).trim();
}

function objectOf(text: string): ApiObject {
  return parseJson(text) ?? {};
}
