/** A separate file system for a node, which a test can fill. It is a tmpfs, so that ENOSPC comes from the kernel. */
import { execFileSync, spawnSync } from 'node:child_process';
import { closeSync, mkdtempSync, openSync, rmdirSync, rmSync, statfsSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { errorCodeOf } from '@torc/server/process/error-code';

const MIB = 1024 * 1024;
const ROOMY_BYTES = 2048 * MIB;
/**
 * Extra space that is left when the file system is shrunk, because the node may write more after its usage was
 * measured.
 */
const SLACK_BYTES = 16 * MIB;
const ZEROS = new Uint8Array(MIB);

/** Returns the reason why this process cannot mount a tmpfs, or `undefined` if it can. */
export function whyTmpfsIsUnavailable(): string | undefined {
  const folder = mkdtempSync(join(tmpdir(), 'torc-mount-'));
  const { status, error, stderr } = spawnSync('mount', ['-t', 'tmpfs', 'tmpfs', folder], { encoding: 'utf8' });
  if (status === 0) execFileSync('umount', [folder]);
  rmdirSync(folder);
  if (status === 0) return undefined;
  return `it needs Linux with user namespaces, or root (${error?.message ?? stderr.split('\n')[0]})`;
}

export class FillableTmpfs implements Disposable {
  readonly #folder: string;
  readonly #ballast: string;

  constructor(folder: string) {
    this.#folder = folder;
    this.#ballast = join(folder, 'ballast');
    execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${ROOMY_BYTES}`, 'tmpfs', folder]);
  }

  fill(): void {
    const { blocks, bfree, bsize } = statfsSync(this.#folder);
    this.resize((blocks - bfree) * bsize + SLACK_BYTES);
    this.topUp();
  }

  /**
   * Makes the disk full again, by filling any space that the node has freed since `fill` was called. For example, a
   * node keeps some disk space in reserve, and frees it when the disk is full.
   */
  topUp(): void {
    const ballast = openSync(this.#ballast, 'a');
    try {
      for (;;) writeSync(ballast, ZEROS);
    } catch (error) {
      if (errorCodeOf(error) !== 'ENOSPC') throw error;
    } finally {
      closeSync(ballast);
    }
  }

  /** Undoes `topUp`. */
  freeBallast(): void {
    rmSync(this.#ballast, { force: true });
  }

  makeRoom(): void {
    this.freeBallast();
    this.resize(ROOMY_BYTES);
  }

  [Symbol.dispose](): void {
    execFileSync('umount', ['--lazy', this.#folder]);
  }

  resize(bytes: number): void {
    // Ignore the original mount options: their user ids are from outside the namespace, and would be rejected inside.
    execFileSync('mount', ['--options-mode', 'ignore', '-o', `remount,size=${bytes}`, this.#folder]);
  }
}
