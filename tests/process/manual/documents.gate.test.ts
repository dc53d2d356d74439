/**
 * Runs the commands and programs in the README and the manual verbatim. Only ports and paths are replaced: 7379, 8379
 * and the following ports by free ones, and `/var/lib/torc` and `./data` by the test's own directories.
 */
import assert from 'node:assert/strict';
import { symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { root } from '../../../tools/root.ts';
import { freePortRange } from '@torc/testkit/processes/free-ports';
import { RedisProcess } from '@torc/testkit/processes/redis-process';
import { TorcShellSandbox } from '@torc/testkit/processes/running-torc';
import { ServerCommand } from './server-command.ts';
import {
  commandsOf,
  redisSessionOf,
  expectedOutputOf,
  documentedCodeBlocks,
  type CodeBlock,
  type DocumentedCommand,
} from './code-blocks.ts';

/** Commands that are skipped, each with a reason. The test fails if a pattern matches no documented command. */
const NOT_RUN: readonly (readonly [command: RegExp, why: string])[] = [
  [/^npm (test|run test:)/, 'this is one of its tests'],
  [/^TORC_\w+=\S+ (TORC_\w+=\S+ )?(node_modules|…)/, 'the same, with another seed'],
  [/ autoscale demo/, 'tests/process/autoscale/demo.extended.test.ts runs it'],
  [/^npm run pack/, 'tests/process/package/pack.gate.test.ts packs and installs in every way'],
  [/^npm install --global/, 'tests/process/package/pack.gate.test.ts packs and installs in every way'],
  [/^(cp|systemctl|journalctl) /, 'needs systemd: tests/process/deployment/packaging.extended.test.ts checks the unit'],
  [/^docker /, 'needs Docker: tests/process/deployment/packaging.extended.test.ts runs what the Dockerfile runs'],
  [/^torc (inspect|fsck) \/var/, 'needs the directory of a stopped node: tests/process/cli/offline.extended.test.ts'],
];

/** Scripts that take minutes, with their subcommands. They are run with `--help`, which only checks their options. */
const TAKES_MINUTES = /^npm run (crash|bugs|sim:soak|sim|bench|nemesis|growth)\b( -- [a-z]+)?/;

/** Commands that start servers and run until they are stopped. */
const SERVES = /^(npm start|npm run torc -- (dev|start)|torc (start|dev)(?!.*--(print-config|config-check)))/;

/** Commands that may exit with 1, because a node was killed or because there is no output to match yet. */
const MAY_FAIL = /torc( --)? status|grep torc_errors_total/;
const IMPORTS_REDIS = ' import redis://localhost:6379';
const PEER_OFFSET = 10_000;

/** The blocks of this page are the steps of one session: the nodes that one block starts serve the following blocks. */
const TUTORIAL = 'docs/start/tutorial.md';

const blocks = documentedCodeBlocks();
const isInTutorial = ({ at }: CodeBlock): boolean => at.startsWith(`${TUTORIAL}:`);
const isInReadme = ({ at }: CodeBlock): boolean => at.startsWith('README.md:');
const isRun = ({ command }: DocumentedCommand): boolean =>
  !TAKES_MINUTES.test(command) && !NOT_RUN.some(([one]) => one.test(command));
const scriptOf = (command: string): string | undefined => TAKES_MINUTES.exec(command)?.[0];
const allCommands = blocks.flatMap((block) => commandsOf(block).map(({ command }) => command));

describe('the README and the manual', { timeout: 900_000 }, () => {
  const place = new TorcShellSandbox();
  let ring = 0;
  /** The first HTTP port of each ring, by its first client port. */
  const httpPorts = new Map<number, number>();

  before(() => {
    writeFileSync(join(place.folder, 'torc.toml'), 'memory = "300mb"\n');
    writeFileSync(join(place.folder, 'package.json'), '{ "type": "module" }\n');
    symlinkSync(join(root, 'node_modules'), join(place.folder, 'node_modules'));
  });
  after(() => place.remove());

  test('every pattern in the list of skipped commands matches a documented command', () => {
    for (const [command] of NOT_RUN)
      assert.ok(
        allCommands.some((one) => command.test(one)),
        `no document prints ${command}`,
      );
  });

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

  test(`the commands of ${TUTORIAL} succeed`, () => runCommands(blocks.filter(isInTutorial).flatMap(commandsOf)));

  test("the README's quick start works when it is typed in order", async () => {
    await using redis = await RedisProcess.start('--repl-diskless-sync-delay', '0');
    await place.sh(`redis-cli -p ${redis.port} set moved yes`);
    const steps = blocks
      .filter(isInReadme)
      .flatMap((block) => (block.language === 'js' ? programCommand(block) : commandsOf(block)));
    await runCommands([
      ...steps.filter(isRun).map((step) => ({ ...step, command: withRedisAt(redis.port, step.command) })),
      { command: 'redis-cli -p 7381 mget greeting moved', prints: 'hello\nyes' },
    ]);
  });

  describe('the other pages, which share a ring', () => {
    before(async () => {
      const httpPort = await freePortRange(3);
      ring = await place.ring('--http-port', String(httpPort), '--partitions', '64');
      httpPorts.set(ring, httpPort);
    });

    for (const block of blocks.filter((one) => !isInTutorial(one) && !isInReadme(one))) {
      const commands = commandsOf(block).filter(isRun);
      const run = commands.some(({ command }) => command.includes(IMPORTS_REDIS)) ? runImports : runCommands;
      if (commands.length > 0) test(`the commands at ${block.at} succeed`, () => run(commands));
      if (block.language === 'js' || (block.language === 'ts' && block.at.startsWith('docs/using/')))
        test(`the program at ${block.at} prints its output`, () => runCommands([programCommand(block)]));
      if (block.language === 'redis') test(`the replies at ${block.at} are as shown`, () => runExchange(block));
    }
  });

  async function runExchange(block: CodeBlock): Promise<void> {
    const { commands, replies } = redisSessionOf(block);
    writeFileSync(join(place.folder, 'commands.txt'), `${commands.join('\n')}\n`);
    const { text, err } = await place.sh(`redis-cli --no-raw -p ${ring} < commands.txt`);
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
      const line = withRedisAt(redis.port, here(command, port));
      const { code, text, err } = await place.sh(line, port);
      assert.equal(code, 0, `${line}\n${text}${err}`);
      assert.match(text, /^(imported|would import) 1 key /m);
    }
  }

  /**
   * Runs commands in order. Servers keep running until the last command ends, and other commands wait until the servers
   * are ready.
   */
  async function runCommands(commands: readonly DocumentedCommand[]): Promise<void> {
    const own = commands.some(({ command }) => SERVES.test(command)) ? await freePortRange(6) : ring;
    if (own !== ring) httpPorts.set(own, await freePortRange(3));
    const servers: ServerCommand[] = [];
    let variables = '';
    /** Replaces `PID` in a command: the process ID that an earlier command printed. */
    let pid = 'PID';
    try {
      for (const { command, prints } of commands) {
        // Until the code block starts its own server, commands go to the shared ring.
        const port = servers.length > 0 || SERVES.test(command) || /^\w+=\S+$/.test(command) ? own : ring;
        const line = here(command, port).replace(/\bPID\b/, pid);
        if (/^\w+=\S+$/.test(line)) variables += `${line}; `;
        else if (SERVES.test(command)) servers.push(new ServerCommand(place, variables + line, port));
        else {
          await Promise.all(servers.map((server) => server.ready()));
          const { code, text, err } = await place.sh(line, port);
          assert.ok(code === 0 || (code === 1 && MAY_FAIL.test(command)), `${line}\nended with ${code}\n${text}${err}`);
          if (prints !== undefined) assert.equal(text.trim(), prints, line);
          pid = /^process_id:(\d+)/m.exec(text)?.[1] ?? pid;
        }
      }
      await Promise.all(servers.map((server) => server.ready()));
    } finally {
      await Promise.all(servers.map((server) => server.stop()));
    }
  }

  /** Substitutes the test's ports and directories into a command. npm scripts are taken from this checkout. */
  function here(line: string, port: number): string {
    const httpPort = httpPorts.get(port) ?? 0;
    const moved = line
      .replaceAll(/\b83(79|8[01])\b/g, (_, last: string) => String(httpPort + Number(last) - 79))
      .replaceAll(/\b(1?)73(79|8\d)\b/g, (_, peer: string, last: string) =>
        String(port + Number(last) - 79 + (peer === '' ? 0 : PEER_OFFSET)),
      )
      .replaceAll('/var/lib/torc', join(place.folder, `var-${port}`))
      .replaceAll('./data', join(place.folder, `data-${port}`))
      .replaceAll(/\/etc\/torc\.toml/g, join(place.folder, 'torc.toml'));
    if (!moved.startsWith('npm ')) return moved;
    const own = ` --port ${port} --data ${join(place.folder, `data-${port}`)}`;
    const whole = moved.startsWith('npm start')
      ? `npm start --${own} --http-port ${httpPort}`
      : moved.replace(/ -- dev\b.*/, (dev) => dev + own);
    return `cd '${root}' && ${whole}`;
  }
});

function programCommand(block: CodeBlock): DocumentedCommand {
  const node = `'${process.execPath}' --conditions=torc-src`;
  const file = `program.m${block.language}`;
  return {
    command: [`cat > ${file} <<'END' && ${node} ${file}`, ...block.lines, 'END'].join('\n'),
    prints: expectedOutputOf(block).join('\n'),
  };
}

function withRedisAt(port: number, command: string): string {
  return command.replace('localhost:6379', `127.0.0.1:${port}`);
}
