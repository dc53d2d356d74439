/** The entry point of the CLI. Importing this file runs the command in the arguments. */
import process from 'node:process';
import { relaunchWithV8Flags } from '@torc/server/process/relaunch';

// Everything that is loaded before the relaunch is loaded twice.
if (process.argv[2]?.toLowerCase() === 'start') relaunchWithV8Flags();
await import('./run-program.ts');
