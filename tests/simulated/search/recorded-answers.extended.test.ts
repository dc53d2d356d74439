/** Sends the searches that were recorded from Redis Stack to a node, and to a ring in both layouts. */
import { encodeCommandAsResp } from '@torc/testkit/clients/raw-client';
import type { ReplyTree } from '@torc/testkit/clients/reply-tree';
import { testRecordedAnswers } from '@torc/testkit/recorded-search-answers';
import type { Answer } from '@torc/testkit/search-model';
import type { TestConnection } from '../../support/transcripts/replay.ts';
import { LAYOUTS, SimulatedTorc } from '../../support/transcripts/simulated-torc.ts';

for (const layout of LAYOUTS) {
  let connection: TestConnection | undefined;
  testRecordedAnswers(`the layout ${layout}`, async () => {
    const open = (connection ??= (await SimulatedTorc.start({ layout })).connect());
    await ask(open, ['FLUSHALL']);
    return (command) => ask(open, command);
  });
}

async function ask(connection: TestConnection, command: readonly string[]): Promise<Answer> {
  connection.send(encodeCommandAsResp(command.map((word) => Buffer.from(word, 'latin1'))));
  return answerOf(await connection.receive());
}

function answerOf({ kind, text, parts }: ReplyTree): Answer {
  if (text === undefined) return null;
  if (kind === '*') return parts.map(answerOf);
  if (kind === ':') return Number(text);
  return kind === '-' ? `-${text}` : text;
}
