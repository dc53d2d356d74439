/** One connection of the load, whatever it speaks: it sends a pipeline and waits for all of its answers. */
export type ClusterCommand = 'SET' | 'GET';

export interface Lane {
  /** Settles when all keys are answered, with the number of answers that are no success. */
  exchange(command: ClusterCommand, keys: readonly number[]): Promise<number>;
  close(): void;
}

/** Opens one to the node behind a port; its SETs have values of so many bytes. */
export type OpenLane = (port: number, valueBytes: number) => Promise<Lane>;

export const ANSWER_MS = 30_000;

const KEY_DIGITS = 12;

/** As redis-benchmark names its keys: 16 bytes. */
export function nameOf(key: number): string {
  return `key:${String(key).padStart(KEY_DIGITS, '0')}`;
}

/** A value begins with the name of its key, so the value of another key is a wrong reply. */
export function valueOf(key: number, valueBytes: number): string {
  return nameOf(key).padEnd(valueBytes, 'x');
}
