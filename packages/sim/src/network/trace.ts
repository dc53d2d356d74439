/** The receiver of a simulated network's events. Without a sink nothing is told, and no text is made. */
export interface TraceSink {
  /** `timeMs` is virtual. */
  event(timeMs: number, text: string): void;
}
