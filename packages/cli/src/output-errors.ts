/** Handles write errors on standard output and standard error, such as a closed pipe or a full disk. */
import { fstatSync, writeSync } from 'node:fs';
import process from 'node:process';

const STANDARD_OUTPUT = 1;
const FAILED = 1;

/** Commands that run servers, and must keep running when their output is closed. */
const SERVERS: readonly (string | undefined)[] = ['start', 'dev'];

export function handleOutputErrors(command: string | undefined): void {
  // Ignore failed writes to standard error, because there is no other stream on which to report them.
  process.stderr.on('error', () => {});
  if (SERVERS.includes(command)) process.stdout.on('error', () => {});
  else exitOnOutputError();
}

/**
 * Makes the command exit when a write to standard output fails. If the pipe was closed, as in `torc scan | head`, it
 * exits quietly. Any other write error is reported as a failure.
 */
function exitOnOutputError(): void {
  writeWhole(process.stdout);
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code === 'EPIPE') process.exit();
    process.stderr.write(`torc: standard output cannot be written: ${error.message}\n`);
    process.exit(FAILED);
  });
}

/**
 * Makes `output` finish partial writes when standard output is a file. Node ignores a partial write to a file, so a
 * full disk would otherwise truncate the output silently.
 */
function writeWhole(output: NodeJS.WriteStream): void {
  if (!fstatSync(STANDARD_OUTPUT).isFile()) return;
  output._write = (chunk: Uint8Array, _, done): void => {
    try {
      for (let at = 0; at < chunk.length;) at += writeSync(STANDARD_OUTPUT, chunk, at);
    } catch (error) {
      return done(error as Error);
    }
    done();
  };
}
