#!/usr/bin/env node
/**
 * The entry point of the `torc` command. Importing `@torc/cli` parses the arguments, runs the command and sets the exit
 * code. That import is dynamic, because an unsupported Node.js may fail to parse the modules.
 */
import process from 'node:process';

const OLDEST_NODE_JS = 26;

if (Number.parseInt(process.versions.node, 10) >= OLDEST_NODE_JS) {
  await import('@torc/cli/main');
} else {
  process.stderr.write(
    `torc: Node.js ${process.versions.node} is too old: install Node.js ${OLDEST_NODE_JS} or newer\n`,
  );
  process.exitCode = 1;
}
