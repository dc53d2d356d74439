/** SCRIPT: manages the script cache, and kills long scripts. On a ring it does so on all nodes that can be reached. */
import type { ScriptSubcommand } from '@torc/wire/peer/script-messages';
import { argText } from '../args.ts';
import type { Call } from '../call.ts';
import { CommandAborted } from '../errors.ts';
import { hasValidFlushMode } from '../keys/flush.ts';
import { renderError, type ReplyRenderer } from '../render.ts';
import type { ContainerCommandRow, Subcommand } from '../table/row.ts';
import { scriptSourceArg } from './invocation.ts';

const NO_SOURCE = new Uint8Array(0);

/** Also serves as FUNCTION KILL. */
export const kill: Subcommand = {
  flags: ['noscript', 'allow_busy'],
  tips: ['request_policy:all_shards', 'response_policy:one_succeeded'],
  summary: 'Ends the long scripts and functions that are running on any node, and drops their writes.',
  ...onAllNodes('kill', ({ server }) => {
    const hasKilledHere = server.scripts.manage('kill', NO_SOURCE);
    return (hasKilledElsewhere) => (reply) =>
      hasKilledHere || hasKilledElsewhere ? reply.ok() : reply.error('NOTBUSY No scripts in execution right now.');
  }),
};

export const script: ContainerCommandRow = {
  name: 'script',
  since: '2.6.0',
  summary: 'Manages Lua scripts.',
  helpSince: '5.0.0',
  subcommands: {
    load: {
      flags: ['noscript', 'stale'],
      tips: ['request_policy:all_nodes', 'response_policy:all_succeeded'],
      summary: 'Compiles a script, adds it to the cache of every node, and returns its SHA-1.',
      complexity: 'O(N)',
      syntax: 'script',
      loadsScript: true,
      checkLimits: (call) => void scriptSourceArg(call, 2),
      ...onAllNodes('load', (call) => {
        const { sha } = call.server.scripts.add(scriptSourceArg(call, 2), 'load');
        return () => (reply) => reply.text(sha);
      }),
    },
    exists: {
      flags: ['noscript'],
      tips: ['request_policy:all_shards', 'response_policy:agg_logical_and'],
      summary: 'Returns whether each script is in the cache of this node.',
      complexity: 'O(N)',
      syntax: 'sha1 ...',
      run({ args, reply, server }): void {
        reply.array(args.count - 2);
        for (let arg = 2; arg < args.count; arg += 1) {
          reply.integer(server.scripts.cache.find(argText(args, arg).toLowerCase()) === undefined ? 0 : 1);
        }
      },
    },
    flush: {
      flags: ['noscript'],
      tips: ['request_policy:all_nodes', 'response_policy:all_succeeded'],
      summary: 'Empties the script cache of every node.',
      complexity: 'O(N)',
      syntax: '[ASYNC | SYNC]',
      ...onAllNodes('flush', (call) => {
        if (!hasValidFlushMode(call, 2)) throw new CommandAborted('ERR SCRIPT FLUSH only support SYNC|ASYNC option');
        call.server.scripts.manage('flush', NO_SOURCE);
        return () => (reply) => reply.ok();
      }),
    },
    kill,
  },
};

/** Builds a subcommand from `runHere`, which does this node's part and returns a function that makes the reply. */
function onAllNodes(
  action: ScriptSubcommand,
  runHere: (call: Call) => (hasKilledElsewhere: boolean) => ReplyRenderer,
): Pick<Subcommand, 'run' | 'onRing'> {
  return {
    run: (call) => runHere(call)(false)(call.reply),
    async onRing(call, ring): Promise<ReplyRenderer> {
      try {
        const renderOf = runHere(call);
        return renderOf(await ring.scripts.send(action, action === 'load' ? call.copy(2) : NO_SOURCE));
      } catch (error) {
        // Inside a transaction, only this command may fail.
        if (!(error instanceof CommandAborted)) throw error;
        return renderError(error.message);
      }
    },
  };
}
