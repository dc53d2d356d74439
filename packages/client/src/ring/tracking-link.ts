/**
 * The one connection on which a store hears of changed keys, by `CLIENT TRACKING`. Any node reports the changes of the
 * whole ring. A key is tracked once it has been read on this connection, until its next change.
 *
 * Failures are not errors here. The callers are woken, and poll until a connection to the next node works.
 */
import { encodeRespCommand } from '@torc/wire/resp/encode-command';
import { ErrorReply, type PushReply } from '@torc/wire/resp/reply';
import { isByteArray } from '../api/bytes.ts';
import type { KeyTracking } from '../api/driver.ts';
import { ConnectionLost, DEFAULT_PIPELINE_LIMITS, Pipeline, PipelineFull } from '../connection/pipeline.ts';
import type { ClientPlatform } from '../connection/platform.ts';
import { TrackedKeys } from '../driver/tracked-keys.ts';
import type { RingEndpoints } from './endpoints.ts';
import { NodeRotation } from './node-rotation.ts';

/** A node that sends nothing for this long after a request is considered dead. A ring answers within 3 s. */
const SILENCE_MS = 4000;
/** The delay before a new connection. A refusal means a missing permission, which will last. */
const RECONNECT_MS = { lost: 100, refused: 30_000 };

const SETUP = [encodeRespCommand(['HELLO', '3']), encodeRespCommand(['CLIENT', 'TRACKING', 'ON'])];
const REQUESTER = { isOver: false, onSend: (): void => {} };

export class TrackingLink {
  readonly #platform: ClientPlatform;
  readonly #endpoints: RingEndpoints;
  readonly #nodes: NodeRotation;
  readonly #keys: TrackedKeys;
  #pipeline: Pipeline | undefined;
  #reconnectAtMs = -Infinity;

  constructor(platform: ClientPlatform, endpoints: RingEndpoints) {
    this.#platform = platform;
    this.#endpoints = endpoints;
    this.#nodes = new NodeRotation(endpoints, 0);
    this.#keys = new TrackedKeys(platform.clock, () => this.#disconnect());
  }

  track(key: Uint8Array, onChange: () => void): KeyTracking {
    return { cancel: this.#keys.add(key, onChange), isActive: this.#register(key) };
  }

  close(): void {
    this.#reconnectAtMs = Infinity;
    this.#keys.close();
  }

  async #register(key: Uint8Array): Promise<boolean> {
    const { clock } = this.#platform;
    if (this.#pipeline === undefined && clock.monotonicMs() < this.#reconnectAtMs) return false;
    const pipeline = (this.#pipeline ??= this.#connect());
    const { receivedChunks } = pipeline;
    const timer = clock.setTimer(SILENCE_MS, () => pipeline.receivedChunks === receivedChunks && pipeline.close());
    try {
      return !((await pipeline.ask(encodeRespCommand(['EXISTS', key]), REQUESTER)) instanceof ErrorReply);
    } catch (error) {
      if (!(error instanceof ConnectionLost || error instanceof PipelineFull)) throw error;
      if (error instanceof ConnectionLost && error.isRefusal) this.#pause(RECONNECT_MS.refused);
      return false;
    } finally {
      timer.cancel();
    }
  }

  #connect(): Pipeline {
    const { requests, tls } = this.#endpoints.setup;
    const address = this.#nodes.next();
    const onEnd = (): void => {
      if (this.#pipeline !== pipeline) return;
      this.#pipeline = undefined;
      this.#pause(RECONNECT_MS.lost);
      this.#keys.reset();
    };
    const setup = { tls, requests: [...requests, ...SETUP] };
    const pipeline = new Pipeline(this.#platform, address, DEFAULT_PIPELINE_LIMITS, onEnd, setup);
    pipeline.onFirstAnswer = () => this.#nodes.restart();
    pipeline.onPush = (push) => this.#onPush(push);
    return pipeline;
  }

  /** An invalidation has a list of keys, or a null for all keys. */
  #onPush({ items: [, keys] }: PushReply): void {
    if (!Array.isArray(keys)) return this.#keys.reset();
    for (const key of keys) if (isByteArray(key)) this.#keys.changed(key);
  }

  #pause(ms: number): void {
    this.#reconnectAtMs = Math.max(this.#reconnectAtMs, this.#platform.clock.monotonicMs() + ms);
  }

  #disconnect(): void {
    this.#pipeline?.close();
    this.#pipeline = undefined;
  }
}
