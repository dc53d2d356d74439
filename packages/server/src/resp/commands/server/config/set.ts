/** CONFIG SET name value [name value …]: all or none, until the process ends. */
import type { Setting } from '../../../door-settings.ts';
import type { Command } from '../../../command.ts';
import { wrongArity } from '../../../dispatch.ts';
import { SETTINGS } from '../../../door-settings.ts';
import { clampToSafe } from '../../../values/int64.ts';
import type { Session } from '../../../session.ts';

export const configSet: Command = {
  name: 'config|set',
  writes: false,
  arity: -4,
  flags: ['admin', 'noscript', 'loading', 'stale'],
  keys: [0, 0, 0],
  group: 'server',
  tips: ['request_policy:all_nodes', 'response_policy:all_succeeded'],
  since: '2.0.0',
  summary: 'Changes settings that can be changed while the node runs.',
  complexity: 'O(N)',
  syntax: '{parameter value} ...',
  run(session): void {
    const { args, reply } = session;
    if (args.count % 2 !== 0) return reply.error(wrongArity(configSet));
    const changes: (() => void)[] = [];
    const named = new Set<string>();
    for (let at = 2; at < args.count; at += 2) {
      const name = session.text(at);
      const setting = SETTINGS.find((one) => one.name === name.toLowerCase());
      if (setting === undefined) {
        return reply.error(`ERR Unknown option or number of arguments for CONFIG SET - '${name}'`);
      }
      const problem = named.has(setting.name) ? 'duplicate parameter' : plan(session, setting, at + 1, changes);
      if (problem !== undefined) {
        return reply.error(`ERR CONFIG SET failed (possibly related to argument '${name}') - ${problem}`);
      }
      named.add(setting.name);
    }
    for (const change of changes) change();
    reply.ok();
  },
};

/** Adds the change; what is wrong with it, if anything is. */
function plan(session: Session, { change }: Setting, arg: number, changes: (() => void)[]): string | undefined {
  if (change === undefined) return "can't set immutable config";
  const value = session.int64(arg);
  if (value === undefined) return "argument couldn't be parsed into an integer";
  if (value < change.least || value > change.most) {
    return `argument must be between ${change.least} and ${change.most} inclusive`;
  }
  changes.push(() => change.set(session.info, clampToSafe(value)));
  return undefined;
}
