/** One connection of the load generator, in any protocol. It sends a pipeline and waits for all replies. */
export type ClusterCommand = 'SET' | 'GET';

export interface LoadConnection {
  /** Sends the command once per key, as one pipeline. Resolves to the number of failed or wrong replies. */
  exchange(command: ClusterCommand, keys: readonly number[]): Promise<number>;
  close(): void;
}

/** Opens a load generator connection to the node at `port`. Its SETs write values of `valueBytes` bytes. */
export type ConnectionOpener = (port: number, valueBytes: number) => Promise<LoadConnection>;

export const REPLY_TIMEOUT_MS = 30_000;

const KEY_DIGITS = 12;

/** Returns a 16-byte key name in the format of redis-benchmark. */
export function keyNameOf(key: number): string {
  return `key:${String(key).padStart(KEY_DIGITS, '0')}`;
}

/** Returns the value for a key. It begins with the key's name, so a reply with another key's value is detected. */
export function valueForKey(key: number, valueBytes: number): string {
  return keyNameOf(key).padEnd(valueBytes, 'x');
}
