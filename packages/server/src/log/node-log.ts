/** Writes each event as a log line with its name, fields and message. */
import type { RingStats } from '@torc/control/ring-api';
import type { Logger } from 'pino';
import { EVENTS, type LogEvent, type EventFields, type EventName } from './events.ts';

export class NodeLog {
  readonly #logger: Logger | undefined;

  /** Without a logger nothing is logged, so that the library need not load one. */
  constructor(logger?: Logger) {
    this.#logger = logger;
  }

  /** Logs an event. With `isRepeat`, it is logged at level `debug` instead of its usual level. */
  emit<E extends EventName>(event: E, fields: EventFields<E>, isRepeat = false): void {
    const { level, text }: LogEvent = EVENTS[event];
    const shown: Readonly<Record<string, string | number | undefined>> = { event, ...fields };
    this.#logger?.[isRepeat ? 'debug' : level](shown, text);
  }
}

/** Logs what has changed since the statistics of its previous call. */
export type RingStatsLogger = (stats: RingStats, nowMs: number) => void;
