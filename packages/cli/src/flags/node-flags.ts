/** Which running node a command asks. */
import { DEFAULT_PORT } from '@torc/server/serve-defaults';
import { Option } from 'commander';
import { wholeIn } from './flag-values.ts';

/** Exit code: no node was reached. */
export const NOT_ASKED = 2;

export interface NodeFlags {
  readonly host: string;
  readonly port: number;
  readonly json: boolean;
}

/** Of the options that say which node, in a help. */
export const NODE_GROUP = 'Which node:';

export function nodeOptions(): readonly Option[] {
  return [
    new Option('--host <address>', 'where the node is').default('127.0.0.1').helpGroup(NODE_GROUP),
    new Option('--port <port>', 'RESP port of any node')
      .default(DEFAULT_PORT)
      .argParser(wholeIn(1, 65_535))
      .env('TORC_PORT')
      .helpGroup(NODE_GROUP),
  ];
}
