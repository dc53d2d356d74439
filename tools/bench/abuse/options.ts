/** The options of `npm run bench -- abuse`, and their help. */
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { root } from '../../root.ts';
import { parseInteger } from '../arguments.ts';

export interface AbuseBenchOptions {
  /** The port of a running node, or 0 to start one. */
  readonly port: number;
  readonly clients: number;
  readonly seconds: number;
  readonly dataFolder: string;
}

export const abuseHelp = `npm run bench -- abuse [options]

How long one client waits for small answers while others ask for 200 MiB each and do not read; and how much the node grows.

  --port PORT     a node that runs already, such as n1 of npm start (one is started, alone)
  --clients N     how many do not read (20)
  --seconds N     how long it is measured, without them and with them (5)
  --dir FOLDER    where the data of the node go (build/bench)
  --help          this
`;

/** Returns undefined for `--help`. Throws a user-facing error for invalid arguments. */
export function parseAbuseOptions(args: readonly string[]): AbuseBenchOptions | undefined {
  const text = { type: 'string' } as const;
  const { values } = parseArgs({
    args: [...args],
    options: { port: text, clients: text, seconds: text, dir: text, help: { type: 'boolean', default: false } },
  });
  if (values.help) return undefined;
  return {
    port: parseInteger('--port', values.port ?? '0', 0, 65_535),
    clients: parseInteger('--clients', values.clients ?? '20', 1, 1000),
    seconds: parseInteger('--seconds', values.seconds ?? '5', 1, 600),
    dataFolder: resolve(values.dir ?? join(root, 'build', 'bench')),
  };
}
