/**
 * Compares which commands count as modifying their key, as observed through WATCH. This also shows whether they write
 * at all.
 */
import { ReplyComparer, type Scenario } from '../scenario.ts';

/** Commands that set the key's initial state: absent, with a value, with an expiring value, or with an empty value. */
const STATES: readonly (readonly (readonly string[])[])[] = [
  [['DEL', 'k']],
  [['SET', 'k', '5']],
  [['SET', 'k', '5', 'EXAT', '9999999999']],
  [['SET', 'k', '']],
];

/** The commands to compare. Each runs twice in a row, and most change nothing the second time. */
const COMMANDS: readonly (readonly string[])[] = [
  'SET k 5',
  'SET k 5 KEEPTTL',
  'SET k 5 NX',
  'SET k 5 XX GET',
  'SET k 5 EXAT 9999999999',
  'SETNX k 5',
  'GETSET k 5',
  'MSET k 5',
  'MSETNX k 5',
  'SETEX k 8999999 5',
  'GETDEL k',
  'GETEX k',
  'GETEX k PERSIST',
  'GETEX k EXAT 9999999999',
  'GETEX k EXAT 1',
  'APPEND k ',
  'APPEND k 1',
  'INCR k',
  'INCRBY k 0',
  'DECRBY k 0',
  'INCRBYFLOAT k 0',
  'SETRANGE k 0 5',
  'SETRANGE k 0 ',
  'SETRANGE k 3 ',
  'SETBIT k 0 0',
  'SETBIT k 7 1',
  'SETBIT k 80 0',
  'BITFIELD k GET u8 0',
  'BITFIELD k SET u8 0 53',
  'BITFIELD k SET u8 80 0',
  'BITFIELD k INCRBY u8 0 0',
  'BITFIELD k INCRBY u8 0 1',
  'BITFIELD k OVERFLOW FAIL INCRBY u2 0 9',
  'BITFIELD k OVERFLOW FAIL INCRBY u2 800 9',
  'BITFIELD k OVERFLOW SAT INCRBY u8 0 0',
  'BITFIELD k SET u8 0 1 SET u8 0 53',
  'BITOP AND k k k',
  'BITOP OR k none',
  'BITOP OR none k',
  'EXPIREAT k 9999999999',
  'EXPIREAT k 9999999999 NX',
  'EXPIREAT k 9999999999 GT',
  'EXPIREAT k 1',
  'PERSIST k',
  'DEL k',
  'UNLINK k',
  'TOUCH k',
  'RENAME k k',
  'RENAMENX k k',
  'RENAME k other',
  'COPY k other',
  'COPY k other REPLACE',
  'COPY none k REPLACE',
  'MOVE k 1',
  'DUMP k',
].map((line) => line.split(' '));

/**
 * An intended difference. This command can extend the value and then fail with an overflow. Torc counts the extension
 * as a change, and Redis does not.
 */
const GROWS = 'BITFIELD k OVERFLOW FAIL';

export const WATCHED_CHANGES_SCENARIO: Scenario = {
  name: 'the same commands count as a change for WATCH',
  async run(context) {
    using watcher = await ReplyComparer.open(context);
    using writer = await ReplyComparer.open(context);
    for (const state of STATES) {
      for (const command of COMMANDS) {
        await writer.same('DEL', 'other');
        for (const made of state) await writer.same(...made);
        for (let round = 0; round < 2; round += 1) {
          await watcher.same('WATCH', 'k');
          const before = (await writer.same('STRLEN', 'k')).torc.text;
          await writer.same(...command);
          if (command.join(' ').startsWith(GROWS) && (await writer.same('STRLEN', 'k')).torc.text !== before) {
            await watcher.same('UNWATCH');
            continue;
          }
          await watcher.same('MULTI');
          await watcher.same('EXISTS', `${state.join(';')} then ${command.join(' ')}, round ${round + 1}`);
          await watcher.same('EXEC');
        }
        await writer.same('SELECT', '1');
        await writer.same('DEL', 'k');
        await writer.same('SELECT', '0');
      }
    }
  },
};
