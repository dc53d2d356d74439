/**
 * A process that uses one library's cluster client, as a test directs. The settings are the defaults, except for
 * longer timeouts. It reads a request per line, and prints `ok` or the first error:
 *
 * - `open NAME PORT` creates two clients under a name: one that uses masters, and one that reads from replicas.
 * - `round NAME VALUE KEY…` sets each key, reads it back, and reads it with the second client.
 * - `scan NAME KEY…` scans all masters and looks for the keys (redis-py only).
 * - `close NAME` closes both clients.
 */
import { type ChildProcessByStdio, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';
import { fileURLToPath } from 'node:url';
import { installPrograms, type InstalledPrograms } from './installed.ts';

const PROGRAMS = {
  ioredis: () => ({ ...installPrograms('node'), argv: [process.execPath, 'cluster-probe.mjs', 'ioredis'] }),
  'node-redis': () => ({ ...installPrograms('node'), argv: [process.execPath, 'cluster-probe.mjs', 'node-redis'] }),
  // Running in the source directory imports the repository's own node-redis, which reloads the slot map only after
  // MOVED.
  'node-redis 5': () => ({
    folder: fileURLToPath(new URL('node', import.meta.url)),
    missing: false,
    argv: [process.execPath, 'cluster-probe.mjs', 'node-redis'],
  }),
  'redis-py': () => ({ ...installPrograms('python'), argv: ['venv/bin/python', 'cluster-probe.py'] }),
  'go-redis': () => ({ ...installPrograms('go'), argv: ['./programs', 'cluster-probe'] }),
} as const satisfies Record<string, () => InstalledPrograms & { readonly argv: readonly string[] }>;

export type Library = keyof typeof PROGRAMS;

/** Installs the libraries. Returns a reason to skip the test if one of them cannot run here, or false. */
export function skipReasonFor(libraries: readonly Library[]): string | false {
  return libraries.map((library) => PROGRAMS[library]().missing).find(Boolean) ?? false;
}

export class ClusterProbe implements Disposable {
  readonly library: Library;
  readonly keys: readonly string[];
  readonly #child: ChildProcessByStdio<Writable, Readable, null>;
  readonly #lines: AsyncIterator<string, undefined>;
  #rounds = 0;

  constructor(library: Library) {
    const { folder, argv } = PROGRAMS[library]();
    const [file = '', ...args] = argv;
    this.library = library;
    this.keys = KEY_TAGS.map((tag) => `{${tag}}${library.replace(' ', '-')}`);
    this.#child = spawn(file, args, { cwd: folder, stdio: ['pipe', 'pipe', 'ignore'] });
    this.#lines = createInterface({ input: this.#child.stdout })[Symbol.asyncIterator]();
  }

  async ask(...words: readonly string[]): Promise<string> {
    this.#child.stdin.write(`${words.join(' ')}\n`);
    const { value } = await this.#lines.next();
    if (value === undefined) throw new Error(`the probe for ${this.library} has ended`);
    return value;
  }

  round(name: string): Promise<string> {
    this.#rounds += 1;
    return this.ask('round', name, String(this.#rounds), ...this.keys);
  }

  [Symbol.dispose](): void {
    this.#child.kill('SIGKILL');
  }
}

/** All probes use the same slots, enough of them to reach every node. */
export const KEY_TAGS: readonly string[] = Array.from({ length: 24 }, (_, n) => `tag${n}`);
