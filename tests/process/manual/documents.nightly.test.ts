/**
 * Runs the commands and programs of the manual, except for the pages in `documents.gate.test.ts`. `reader.ts` says what
 * is replaced.
 */
import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { freePortRange } from '@torc/testkit/processes/free-ports';
import { RedisProcess } from '@torc/testkit/processes/redis-process';
import { root } from '../../../tools/root.ts';
import {
  type CodeBlock,
  commandsOf,
  type DocumentedCommand,
  documentedCodeBlocks,
  FIRST_PAGES,
  isRun,
  redisSessionOf,
  TAKES_MINUTES,
} from './code-blocks.ts';
import { type Ports, programCommand, Reader, withRedisAt } from './reader.ts';

const IMPORTS_REDIS = ' import redis://localhost:6379';

const blocks = documentedCodeBlocks();
const scriptOf = (command: string): string | undefined => TAKES_MINUTES.exec(command)?.[0];
const allCommands = blocks.flatMap((block) => commandsOf(block).map(({ command }) => command));

describe('the manual', { timeout: 900_000 }, () => {
  const reader = new Reader();
  const { place } = reader;
  let ring: Ports;

  after(() => reader[Symbol.asyncDispose]());

  for (const script of new Set(allCommands.flatMap((command) => scriptOf(command) ?? []))) {
    test(`${script} accepts the documented options`, async () => {
      const commands = allCommands.filter((command) => scriptOf(command) === script);
      const options = commands.map((command) => command.slice(script.length).replace(/^ -- /, ' ')).join('');
      const line = `cd '${root}' && ${script}${script.includes(' -- ') ? '' : ' --'}${options} --help`;
      const { code, text, err } = await place.sh(line);
      assert.equal(code, 0, `${line}\n${text}${err}`);
      // With `--help`, an invalid value is an error, but an unknown option is not.
      for (const option of options.match(/--[\w-]+/g) ?? []) assert.match(text, new RegExp(`^ +${option} `, 'm'));
    });
  }

  describe('its pages, which share a ring', () => {
    before(async () => {
      const httpPort = await freePortRange(3);
      ring = { port: await place.ring('--http-port', String(httpPort), '--partitions', '64'), httpPort };
      // `npm start` would have created it.
      mkdirSync(reader.substitute('./data', ring), { recursive: true });
    });

    for (const block of blocks.filter(({ page }) => !FIRST_PAGES.some((first) => first === page))) {
      const commands = commandsOf(block).filter(isRun);
      const run = commands.some(({ command }) => command.includes(IMPORTS_REDIS)) ? runImports : runCommands;
      if (commands.length > 0) test(`the commands at ${block.at} succeed`, () => run(commands));
      if (block.language === 'js' || (block.language === 'ts' && block.at.startsWith('docs/using/')))
        test(`the program at ${block.at} prints its output`, () => runCommands([programCommand(block)]));
      if (block.language === 'redis') test(`the replies at ${block.at} are as shown`, () => runExchange(block));
    }
  });

  function runCommands(commands: readonly DocumentedCommand[]): Promise<void> {
    return reader.run(commands, { shared: ring });
  }

  async function runExchange(block: CodeBlock): Promise<void> {
    const { commands, replies } = redisSessionOf(block);
    writeFileSync(join(place.folder, 'commands.txt'), `${commands.join('\n')}\n`);
    const { text, err } = await place.sh(`redis-cli --no-raw -p ${ring.port} < commands.txt`);
    // redis-cli adds a line with the duration of a slow command.
    const lines = text.split('\n').filter((line) => line !== '' && !/^\([\d.]+s\)$/.test(line));
    assert.deepEqual(lines, replies, err);
  }

  /** Gives the commands their own Redis with one key, and an empty node. */
  async function runImports(commands: readonly DocumentedCommand[]): Promise<void> {
    await using redis = await RedisProcess.start('--repl-diskless-sync-delay', '0');
    const port = await place.node();
    await place.sh(`redis-cli -p ${redis.port} set moved yes`);
    for (const { command } of commands) {
      const line = withRedisAt(redis.port, reader.substitute(command, { port, httpPort: 0 }));
      const { code, text, err } = await place.sh(line, port);
      assert.equal(code, 0, `${line}\n${text}${err}`);
      assert.match(text, /^(imported|would import) 1 key /m);
    }
  }
});
