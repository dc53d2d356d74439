/** Writes events as lines: each has its `event`, its fields, and a text for people. */
import { pino, type Logger } from 'pino';
import { EVENTS, type Event, type EventFields, type EventName } from './events.ts';

export class NodeLog {
  readonly #logger: Logger;

  constructor(logger: Logger = pino({ level: 'silent' })) {
    this.#logger = logger;
  }

  emit<E extends EventName>(event: E, fields: EventFields<E>): void {
    const { level, text }: Event = EVENTS[event];
    const shown: Readonly<Record<string, string | number | undefined>> = { event, ...fields };
    this.#logger[level](shown, text);
  }
}
