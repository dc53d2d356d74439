/** A client program that answers each line of its input with one line. */
import assert from 'node:assert/strict';
import { type ChildProcessByStdio, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';

export class LineProgram implements Disposable {
  readonly #child: ChildProcessByStdio<Writable, Readable, Readable>;
  readonly #lines: AsyncIterator<string, undefined>;
  #log = '';

  constructor(cwd: string, [file = '', ...args]: readonly string[]) {
    this.#child = spawn(file, args, { cwd, stdio: 'pipe' });
    this.#child.stdin.on('error', () => {});
    this.#child.stderr.on('data', (chunk: Buffer) => (this.#log = (this.#log + chunk.toString()).slice(0, 4000)));
    this.#lines = createInterface({ input: this.#child.stdout })[Symbol.asyncIterator]();
  }

  async ask(line: string): Promise<string> {
    this.#child.stdin.write(`${line}\n`);
    const { value } = await this.#lines.next();
    return value ?? assert.fail(`${this.#child.spawnargs.join(' ')} has ended:\n${this.#log}`);
  }

  [Symbol.dispose](): void {
    this.#child.kill('SIGKILL');
  }
}
