/** Reads the metrics of a process as Prometheus does. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { TorcProcess } from './torc-process.ts';

export interface HttpReply {
  readonly status: number;
  readonly text: string;
}

/** The `host:port` of the metrics server, as the process printed it. */
export function metricsAddress(torc: TorcProcess): string {
  const address = /^torc metrics http:\/\/(\S+)\/metrics$/m.exec(torc.output)?.[1];
  if (address === undefined) throw new Error(`the process did not print its metrics address:\n${torc.output}`);
  return address;
}

export async function requestFromMetricsServer(
  torc: TorcProcess,
  path: string,
  method: string = 'GET',
): Promise<HttpReply> {
  const response = await fetch(`http://${metricsAddress(torc)}${path}`, { method });
  return { status: response.status, text: await response.text() };
}

export async function scrape(torc: TorcProcess): Promise<string> {
  // The metrics server caches its response for 100 ms. Wait for that cache to expire, to get current values.
  await sleep(110);
  const { status, text } = await requestFromMetricsServer(torc, '/metrics');
  if (status !== 200) throw new Error(`the scrape returned status ${status}: ${text}`);
  return text;
}

/** The value of a series, given with its labels exactly as on the page, or `undefined` if it is missing. */
export function metricValueOf(page: string, series: string): number | undefined {
  const line = page.split('\n').find((one) => one.startsWith(`${series} `));
  return line === undefined ? undefined : Number(line.slice(series.length + 1));
}
