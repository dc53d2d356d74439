/**
 * Checks the intended differences that `rules.ts` does not cover. Each server's reply is asserted, so that no
 * difference changes unnoticed.
 */
import { Coverage } from '../coverage.ts';
import { isTorcOnly } from '../rules.ts';
import { ReplyComparer, type Scenario } from '../scenario.ts';

export const INTENDED_DIFFERENCES_SCENARIO: Scenario = {
  name: 'except for the intended differences, which are as specified',
  async run(context) {
    using judge = await ReplyComparer.open(context);
    // Torc stores expiry times only below 2^53 ms.
    await judge.same('SET', 'far', '1', 'PXAT', '9007199254740992');
    await judge.differs(['PEXPIRETIME', 'far'], ':"9007199254740991"', ':"9007199254740992"');
    await judge.same('DEL', 'far');
    // Torc limits values to the configured size, here 16 MiB, which is less than Redis allows.
    const limit = 16 * 1024 * 1024;
    await judge.differs(
      ['SETRANGE', 'long', String(limit), 'x'],
      /^-"ERR value too long \(at most 16777216 bytes/,
      /^:/,
    );
    await judge.differs(
      ['SETBIT', 'long2', String(limit * 8), '1'],
      /^-"ERR value too long \(at most 16777216 bytes/,
      ':"0"',
    );
    await judge.differs(['DEL', 'long', 'long2'], ':"0"', ':"2"');
    // Some settings are immutable in Torc, but not in Redis.
    await judge.differs(['CONFIG', 'SET', 'maxclients', '100'], /can't set immutable config/, '+"OK"');
    // For an unsupported command, Torc returns Redis's error text followed by advice on what to use instead.
    await judge.differs(
      ['MIGRATE', '127.0.0.1', '1', 'absent', '0', '1'],
      /^-"ERR unknown command 'MIGRATE', with args beginning with: '127.0.0.1' .*; to copy a key/,
      '+"NOKEY"',
    );
    // Commands that Torc has and Redis 7.0 lacks.
    await judge.differs(['CLIENT', 'SETINFO', 'LIB-NAME', 'me'], '+"OK"', /^-"ERR unknown subcommand/);
    await judge.differs(['CLIENT', 'NO-TOUCH', 'ON'], '+"OK"', /^-"ERR unknown subcommand/);
    await judge.differs(['TORC.EXPLAIN', 'k'], /^\*\[/, /^-"ERR unknown command/);
    for (const words of [
      'TORC.GET k',
      'TORC.PUT own v',
      'TORC.SIBLINGS k',
      'TORC.RESOLVE k id',
      'TORC.LEVEL READ quorum',
    ]) {
      await judge.differs(words.split(' '), /^[*%]/, /^-"ERR unknown command/);
    }
    await judge.differs(['DEL', 'own'], ':"1"', ':"0"');
    for (const name of Coverage.rows().filter(isTorcOnly)) judge.noted(name);
  },
};
