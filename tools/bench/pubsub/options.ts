/** The options of `npm run bench -- pubsub`, and their help. */
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { root } from '../../root.ts';
import { parseList, parseNumber, parseInteger } from '../arguments.ts';
import { redisArguments, redisHelp, type RedisPrograms, redisPrograms } from '../redis-programs.ts';

export interface PubSubBenchOptions {
  readonly subscribers: number;
  readonly pipelines: readonly number[];
  readonly messageBytes: number;
  readonly rounds: number;
  readonly seconds: number;
  readonly programs: RedisPrograms;
  readonly jsonFile: string;
  readonly dataFolder: string;
}

export const pubsubHelp = `npm run bench -- pubsub [options]

One client publishes to one channel, and every subscriber must receive every message. The contenders are redis-server,
a standalone Torc node, and a ring of three whose subscribers are spread over the nodes.

  --subscribers N   the number of subscribers (100)
  --pipelines LIST  messages in flight (1,16,100)
  --bytes N         the size of a message (100)
  --rounds N        measurements of each contender (5)
  --seconds N       the duration of one measurement (1)
${redisHelp}
  --json FILE       where the numbers go (build/bench/pubsub.json)
  --dir FOLDER      where the nodes keep their data, on a real disk (build/bench)
  --help            this
`;

/** Returns undefined for `--help`. Throws a user-facing error for invalid arguments. */
export function parsePubSubOptions(args: readonly string[]): PubSubBenchOptions | undefined {
  const text = { type: 'string' } as const;
  const own = { subscribers: text, pipelines: text, bytes: text, rounds: text, seconds: text, json: text, dir: text };
  const { values } = parseArgs({
    args: [...args],
    options: { ...own, ...redisArguments, help: { type: 'boolean', default: false } },
  });
  if (values.help) return undefined;
  return {
    subscribers: parseInteger('--subscribers', values.subscribers ?? '100', 1, 5000),
    pipelines: parseList(values.pipelines ?? '1,16,100').map((depth) => parseInteger('--pipelines', depth, 1, 10_000)),
    messageBytes: parseInteger('--bytes', values.bytes ?? '100', 0, 1024 * 1024),
    rounds: parseInteger('--rounds', values.rounds ?? '5', 1, 100),
    seconds: parseNumber('--seconds', values.seconds ?? '1', 0.1, 600),
    programs: redisPrograms(values),
    jsonFile: resolve(values.json ?? join(root, 'build', 'bench', 'pubsub.json')),
    dataFolder: resolve(values.dir ?? join(root, 'build', 'bench')),
  };
}
