/**
 * Checks the transcripts against Redis 8.8, so that they cannot drift from it. With `TORC_RECORD=1`, a request that has
 * no reply yet gets the one that Redis gives. Replies are never recorded from Torc.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { after, before, describe, test } from 'node:test';
import type { TranscriptCase } from '@torc/testkit/clients/transcript';
import {
  findRedisServerOfVersion,
  RedisProcess,
  type VersionedRedisServer,
} from '@torc/testkit/processes/redis-process';
import { FAMILIES } from '../../support/transcripts/families.ts';
import { realServer } from '../../support/transcripts/real-server.ts';
import { assertReplies, replay, type ReplayedExchange } from '../../support/transcripts/replay.ts';

const REDIS = findRedisServerOfVersion('redis-server', '8.8', 'TORC_REDIS_8');
const VALKEY = findRedisServerOfVersion('valkey-server', '9.1', 'TORC_VALKEY_9');
const IS_RECORDING = process.env['TORC_RECORD'] === '1';

for (const { name, path, cases } of FAMILIES) {
  describe(`${name} commands`, () => {
    const recorded: ReplayedExchange[] = [];
    after(() => insertReplies(path, recorded));

    for (const reference of [REDIS, VALKEY]) {
      const comparable = cases.filter((one) => referenceFor(one) === reference);
      if (comparable.length === 0) continue;
      describe(`on ${reference.name}`, { skip: reference.missing }, () => {
        let server: RedisProcess;
        before(async () => {
          // The server checks the timeouts of blocked clients `hz` times a second.
          server = await RedisProcess.startProgram(reference.program, '--hz', '500');
        });
        after(() => server[Symbol.asyncDispose]());

        for (const one of comparable) {
          test(one.title, async () => {
            const replayed = await replay(realServer(server.port), one);
            const isNew = ({ reply }: ReplayedExchange): boolean => IS_RECORDING && reply === '';
            recorded.push(...replayed.filter(isNew));
            assertReplies(path, replayed.filter((exchange) => !isNew(exchange)).map(expectingRedis));
          });
        }
      });
    }
  });
}

function referenceFor({ tags }: TranscriptCase): VersionedRedisServer | undefined {
  if (tags.includes('Torc')) return undefined;
  return tags.includes('Valkey') ? VALKEY : REDIS;
}

function expectingRedis(exchange: ReplayedExchange): ReplayedExchange {
  return { ...exchange, reply: exchange.redisReply ?? exchange.reply };
}

function insertReplies(path: string, recorded: readonly ReplayedExchange[]): void {
  if (recorded.length === 0) return;
  const lines = readFileSync(path, 'utf8').split('\n');
  for (const { lineNumber, actual } of recorded) lines[lineNumber - 1] += `\n${actual}`;
  writeFileSync(path, lines.join('\n'));
}
