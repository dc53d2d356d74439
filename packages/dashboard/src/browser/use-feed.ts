/** Follows the node's feed while the page is visible, and reconnects when it ends or falls silent. */
import { useEffect, useState } from 'preact/hooks';
import { CHART_HISTORY_MS, type ChartSample, type DashboardFeedEvent } from '../model.ts';
import { type NodeClient, HttpError } from './node-client.ts';

const RETRY_MS = 1000;

/** Longer than the node's longest poll interval plus the time for which it waits for a member. */
const SILENCE_MS = 8000;

export interface DashboardFeedState {
  readonly update?: DashboardFeedEvent;
  readonly samples: readonly ChartSample[];
  /** Whether the feed was given up in a hidden tab, and has sent nothing since. */
  readonly isSuspended?: boolean;
  /** The number of times that the feed has come back after an outage or a suspension. */
  readonly resumptions: number;
  /** Present while there is no feed. `refusal` is the node's reason, if it answered. */
  readonly outage?: { readonly forMs: number; readonly refusal: HttpError | undefined };
}

export function useLiveDashboardFeed(client: NodeClient): DashboardFeedState {
  const [state, setState] = useState<DashboardFeedState>({ samples: [], resumptions: 0 });
  const isVisible = useVisibility();
  useEffect(() => {
    const stop = new AbortController();
    if (isVisible) void keepFollowing(client, stop.signal, setState);
    else setState(({ outage: _, ...rest }) => ({ ...rest, isSuspended: true }));
    return () => stop.abort();
  }, [client, isVisible]);
  return state;
}

async function keepFollowing(
  client: NodeClient,
  stop: AbortSignal,
  change: (next: (state: DashboardFeedState) => DashboardFeedState) => void,
): Promise<void> {
  let heardMs = performance.now();
  while (!stop.aborted) {
    const refusal = await followOnce(client, stop, (update) => {
      heardMs = performance.now();
      change(({ samples, resumptions, outage, isSuspended }) => ({
        update,
        samples: merged(samples, update.samples),
        resumptions: resumptions + (outage !== undefined || isSuspended === true ? 1 : 0),
      }));
    });
    if (stop.aborted) return;
    change((state) => ({ ...state, outage: { forMs: performance.now() - heardMs, refusal } }));
    await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
  }
}

async function followOnce(
  client: NodeClient,
  stop: AbortSignal,
  onUpdate: (update: DashboardFeedEvent) => void,
): Promise<HttpError | undefined> {
  const attempt = new AbortController();
  const abort = (): void => attempt.abort();
  let watchdog = setTimeout(abort, SILENCE_MS);
  stop.addEventListener('abort', abort);
  try {
    await client.follow(attempt.signal, (update) => {
      clearTimeout(watchdog);
      watchdog = setTimeout(abort, SILENCE_MS);
      onUpdate(update);
    });
    return undefined;
  } catch (error) {
    return error instanceof HttpError ? error : undefined;
  } finally {
    clearTimeout(watchdog);
    stop.removeEventListener('abort', abort);
  }
}

function merged(samples: readonly ChartSample[], added: readonly ChartSample[]): readonly ChartSample[] {
  const [first, last] = [added[0], added.at(-1)];
  if (first === undefined || last === undefined) return [];
  return [
    ...samples.filter(({ timeMs }) => timeMs < first.timeMs && timeMs > last.timeMs - CHART_HISTORY_MS),
    ...added,
  ];
}

/** A hidden tab gives up its feed, because a browser opens only six connections to a host. */
function useVisibility(): boolean {
  const [isVisible, setVisible] = useState(!document.hidden);
  useEffect(() => {
    const check = (): void => setVisible(!document.hidden);
    document.addEventListener('visibilitychange', check);
    return () => document.removeEventListener('visibilitychange', check);
  }, []);
  return isVisible;
}
