/** Compares transactions: WATCH with every kind of change, and MULTI, EXEC and DISCARD in every order. */
import type { CommandToSend } from '../../../support/differential/pair.ts';
import { ReplyComparer, type Scenario } from '../scenario.ts';

export const TRANSACTIONS_SCENARIO: Scenario = {
  name: 'transactions: WATCH detects every change, and MULTI reports its errors',
  async run(context) {
    using judge = await ReplyComparer.open(context);
    using other = await ReplyComparer.open(context);
    const changes: CommandToSend[] = [
      ['SET', 'w', '1'],
      ['DEL', 'w'],
      ['EXPIRE', 'w', '1000'],
      ['PERSIST', 'w'],
      ['RENAME', 'w', 'w2'],
      ['FLUSHDB'],
      ['FLUSHALL'],
      ['APPEND', 'w', 'x'],
      ['EXPIREAT', 'w', '1'],
      ['GET', 'w'],
      ['GETEX', 'w', 'PERSIST'],
      ['COPY', 'w', 'w3'],
      ['MOVE', 'w', '5'],
    ];
    for (const setup of [
      ['SET', 'w', '1', 'EX', '5000'],
      ['DEL', 'w', 'w2', 'w3'],
    ]) {
      for (const change of changes) {
        await other.same(...setup);
        await judge.same('WATCH', 'w', 'unrelated');
        await other.same(...change);
        await judge.same('MULTI');
        await judge.same('SET', 'done', change.join(' '));
        await judge.same('EXEC');
      }
    }
    for (const command of [
      ['WATCH', 'a'],
      ['SET', 'a', '1'],
      ['UNWATCH'],
      ['MULTI'],
      ['MULTI'],
      ['WATCH', 'a'],
      ['UNWATCH'],
      ['INCR', 'a'],
      ['APPEND', 'a', 'x'],
      ['INCR', 'a'],
      ['GET', 'a'],
      ['SELECT', '1'],
      ['SET', 'a', 'in one'],
      ['GET', 'a'],
      ['EXEC'],
      ['GET', 'a'],
      ['SELECT', '0'],
      ['EXEC'],
      ['DISCARD'],
      ['MULTI'],
      ['SET', 'a', '2'],
      ['DISCARD'],
      ['GET', 'a'],
      ['MULTI'],
      ['NOPE'],
      ['SET', 'a', '2'],
      ['EXEC'],
      ['MULTI'],
      ['GET'],
      ['EXEC'],
      ['MULTI'],
      ['CLIENT', 'NOPE'],
      ['EXEC'],
      ['MULTI'],
      ['EXEC', 'x'],
      ['GET', 'a'],
      ['MULTI'],
      ['EXEC'],
    ])
      await judge.same(...command);
    // Torc refuses to queue commands that may take more than one event-loop turn.
    await judge.same('MULTI');
    await judge.differs(['FLUSHALL'], '-"ERR Command not allowed inside a transaction"', '+"QUEUED"');
    await judge.differs(['EXEC'], /^-"EXECABORT /, /^\*\[/);
  },
};
