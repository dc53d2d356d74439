/** The types that all routes share. */
import type { OpenAPIHono } from '@hono/zod-openapi';
import type { ServerInfo } from '../admin/server-info.ts';
import type { MetricSources } from '../metrics/metrics-snapshot.ts';
import type { HttpExchange } from './http-exchange.ts';

export interface HttpEnv {
  readonly Bindings: HttpExchange;
}

export type HttpApp = OpenAPIHono<HttpEnv>;

/** The node, as routes see it. A standalone node may become a member, so `observed.ring` must be read on each use. */
export interface HttpContext {
  readonly info: ServerInfo;
  readonly observed: MetricSources;
  /** Aborts when the node stops. */
  readonly closing: AbortSignal;
}
