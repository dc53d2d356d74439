/** Runs the README's quick start and then the tutorial, on the same data. `reader.ts` says what is replaced. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RedisProcess } from '@torc/testkit/processes/redis-process';
import { fetchTorcProcessStatus } from '@torc/testkit/processes/torc-ring';
import {
  commandsOf,
  type DocumentedCommand,
  documentedCodeBlocks,
  FIRST_PAGES,
  isRun,
  NOT_RUN,
} from './code-blocks.ts';
import { freeDocumentedPorts, programCommand, Reader, withRedisAt } from './reader.ts';

const [README, TUTORIAL] = FIRST_PAGES;
const blocks = documentedCodeBlocks();

/** The blocks of a page are the steps of one session: the nodes that one block starts serve the following blocks. */
function stepsOf(page: string): readonly DocumentedCommand[] {
  return blocks
    .filter((block) => block.page === page && block.language !== 'text')
    .flatMap((block) => {
      const steps = block.language === 'js' ? [programCommand(block)] : commandsOf(block);
      assert.ok(steps.length > 0, `no test runs the block at ${block.at}`);
      return steps;
    });
}

test('every pattern in the list of skipped commands matches a documented command', () => {
  const commands = blocks.flatMap(commandsOf);
  for (const [pattern] of NOT_RUN)
    assert.ok(
      commands.some(({ command }) => pattern.test(command)),
      `no document prints ${pattern}`,
    );
});

test("the README's quick start and then the tutorial work as typed, and the fourth node gets keys", {
  timeout: 900_000,
}, async () => {
  await using reader = new Reader();
  await using redis = await RedisProcess.start('--repl-diskless-sync-delay', '0');
  await reader.place.sh(`redis-cli -p ${redis.port} set moved yes`);
  const own = await freeDocumentedPorts();

  const quickStart = stepsOf(README)
    .filter(isRun)
    .map((step) => ({ ...step, command: withRedisAt(redis.port, step.command) }));
  await reader.run([...quickStart, { command: 'redis-cli -p 7381 mget greeting moved', prints: 'hello\nyes' }], {
    own,
  });

  // Any node answers GET, so only its engine shows whether n4 has received replicas of database 0.
  const check = async (): Promise<void> => {
    const { engine } = await fetchTorcProcessStatus({ port: own.port + 3 });
    assert.ok(engine.keys > 0, 'n4 stores no keys');
  };
  await reader.run([...stepsOf(TUTORIAL), { command: 'redis-cli -p 7382 get moved', prints: 'yes' }], { own, check });
});
