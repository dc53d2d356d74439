/** EVAL, EVALSHA and FCALL, and their read-only forms (`docs/internals/scripts.md`). */
import { copyArgs, parseInt64Arg } from '../args.ts';
import { keysLockedByScript } from '../routing/script-allowed-key-scope.ts';
import type { CommandTableRow } from '../table/row.ts';
import { runScriptOnMainThread } from './inline-run.ts';
import type { ScriptCommand } from './invocation.ts';
import { runLongScript } from './long-script.ts';

const SYNTAX = { source: 'script', sha: 'sha1', function: 'function' } as const;

function scriptRow(name: string, since: string, script: keyof typeof SYNTAX, summary: string): CommandTableRow {
  const writes = !name.endsWith('_ro');
  const command: ScriptCommand = { script, writes };
  const assumed = writes ? 'RW and UPDATE' : 'RO and ACCESS';
  const notes = `We cannot tell how the keys will be used so we assume the worst, ${assumed}`;
  return {
    name,
    since,
    summary,
    script,
    writes,
    flags: [...(writes ? [] : ['readonly' as const]), 'noscript', 'stale', 'skip_monitor', 'no_mandatory_keys'],
    keySpecs: [
      { flags: writes ? ['RW', 'access', 'update'] : ['RO', 'access'], countAt: 2, ...(script !== 'sha' && { notes }) },
    ],
    complexity: `Depends on the ${script === 'function' ? 'function' : 'script'}`,
    syntax: `${SYNTAX[script]} numkeys:integer [key ...] [arg ...]`,
    isHintable: false,
    isSeparable: false,
    // A script without declared keys may use any key, so no other command of its pipeline may overtake it.
    comesAfterAll: (args) => parseInt64Arg(args, 2) === 0,
    run: (call) => runScriptOnMainThread(call, command),
    longWork(outer) {
      const args = copyArgs(outer.args);
      return {
        scope: keysLockedByScript(outer),
        run(run) {
          run.call.args = args;
          return runLongScript(run, command);
        },
      };
    },
  };
}

export const EVAL_COMMANDS: readonly CommandTableRow[] = [
  scriptRow('eval', '2.6.0', 'source', 'Runs a Lua script atomically.'),
  scriptRow('eval_ro', '7.0.0', 'source', 'Runs a Lua script that only reads.'),
  scriptRow('evalsha', '2.6.0', 'sha', 'Runs a cached Lua script atomically.'),
  scriptRow('evalsha_ro', '7.0.0', 'sha', 'Runs a cached Lua script that only reads.'),
  scriptRow('fcall', '7.0.0', 'function', 'Calls a function of a library atomically.'),
  scriptRow('fcall_ro', '7.0.0', 'function', 'Calls a function that has the flag `no-writes`.'),
];
