/** The engine's say in when and how the log writes a batch. */
export interface BatchRules {
  /** Slows writers smoothly: a batch of so many bytes waits so long before it is written. */
  delayMs(openBytes: number): number;
  /** Others write to the disk in bulk, and syncs may take long: they go to the pool. */
  isDiskBusy(): boolean;
  /** The open batch is about to be written, and still takes entries. Nothing may be committed from within. */
  ending(): void;
}
