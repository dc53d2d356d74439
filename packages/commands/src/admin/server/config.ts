/** CONFIG: reads and changes settings. */
import { asciiBytes } from '@torc/base/bytes';
import { Glob } from '@torc/base/glob';
import {
  EVICTION_POLICIES,
  type EvictionPolicy,
  evictionPolicyNamed,
  parseRedisSize,
} from '@torc/node/eviction/budget';
import { parseEventClasses } from '@torc/node/pubsub/keyspace-events';
import { runInBackground } from '@torc/storage/background-errors';
import { DEFAULT_USER } from '../../acl/user.ts';
import { argText } from '../../args.ts';
import { CommandAborted, wrongArity } from '../../errors.ts';
import type { ReplyRenderer } from '../../render.ts';
import { isError } from '../../routing/reply-parsing.ts';
import { clampToSafeInteger } from '../../values/int64.ts';
import type { AdminCall, AdminContainerCommand } from '../admin-server.ts';
import { resettableInfoCounters } from '../info/info-sections.ts';
import { changeUsers } from '../users/change-users.ts';
import { type Setting, SETTINGS } from './settings.ts';

export const config: AdminContainerCommand = {
  name: 'config',
  since: '2.0.0',
  summary: 'Reads and changes settings.',
  helpSince: '5.0.0',
  shared: { flags: ['admin', 'noscript', 'loading', 'stale'] },
  subcommands: {
    get: {
      summary: 'Returns settings that match the patterns.',
      complexity: 'O(N)',
      syntax: '{parameter} ...',
      run(call): void {
        const { args, server, reply } = call;
        call.session.hasAskedForConfig = true;
        const globs: Glob[] = [];
        for (let at = 2; at < args.count; at += 1) globs.push(new Glob(asciiBytes(call.text(at).toLowerCase())));
        const found = SETTINGS.filter(({ name }) =>
          globs.some((glob) => glob.matches(asciiBytes(name), 0, name.length)),
        );
        reply.value(new Map(found.map((setting) => [setting.name, String(setting.value(server))])));
      },
    },
    resetstat: {
      summary: 'Resets the statistics of commands and errors, and the totals of INFO.',
      run(call): void {
        call.server.stats.reset();
        call.server.stats.totalsAtReset = resettableInfoCounters(call.server);
        call.reply.ok();
      },
    },
    rewrite: {
      since: '2.8.0',
      summary: 'Returns an error: a node never writes its configuration file.',
      run(call): void {
        call.reply.error('ERR The server is running without a config file');
      },
    },
    /** Applies all of the changes or none. */
    set: {
      tips: ['request_policy:all_nodes', 'response_policy:all_succeeded'],
      summary: 'Changes settings until the next start; requirepass, maxmemory and maxmemory-policy are stored.',
      complexity: 'O(N)',
      syntax: '{parameter value} ...',
      isSecret: (args, arg) => arg > 0 && /pass|auth/i.test(argText(args, arg - 1)),
      mayQueue,
      begin(call) {
        const planned = planAll(call);
        if (typeof planned === 'string') return undefined;
        const { budget } = planned;
        if (budget === undefined) return beginOthers(call, planned);
        return setBudget(call, budget).then(async () => (await beginOthers(call, planned)) ?? BUDGET_SET);
      },
      run(call): void {
        const { result, reply } = call;
        const planned = planAll(call);
        if (typeof planned === 'string') return reply.error(planned);
        const begin = reply.end;
        if (planned.password === undefined) reply.ok();
        else (result as ReplyRenderer)(reply);
        if (isError(reply.bytes.subarray(begin))) return;
        for (const change of planned.changes) change();
        // `begin` does not run inside MULTI.
        if (planned.budget !== undefined && result === undefined)
          void runInBackground(call.server.clock, call.node.evictor.change(planned.budget));
        // `begin` has not set the event classes inside MULTI, or together with a password.
        if (planned.eventClasses !== undefined && result !== EVENTS_SET) {
          void runInBackground(call.server.clock, setEventClasses(call, planned.eventClasses));
        }
      },
    },
  },
};

interface Planned {
  readonly changes: (() => void)[];
  /**
   * The new value of `requirepass`, as a byte string. It is the password of the ACL user `default`, so it is persisted
   * like any other change to a user.
   */
  password: string | undefined;
  /** The new value of `notify-keyspace-events`, which holds for the whole ring. */
  eventClasses: number | undefined;
  /** The new values of `maxmemory` and `maxmemory-policy`, which are stored for the whole ring. */
  budget?: { maxBytes?: number; policy?: EvictionPolicy };
}

const EVENTS_SET = Symbol('the event classes have been set');

const BUDGET_SET = Symbol('the budget has been set');

function beginOthers(call: AdminCall, { eventClasses, password }: Planned): Promise<unknown> | undefined {
  // Wait until the other members have the event classes, so that the client's next write causes its events.
  if (password === undefined) return eventClasses === undefined ? undefined : setEventClasses(call, eventClasses);
  const rules = password === '' ? ['nopass'] : ['resetpass', `>${password}`];
  return changeUsers(call, 'config|set', (users) => users.setUser(DEFAULT_USER, rules));
}

async function setBudget({ node }: AdminCall, budget: NonNullable<Planned['budget']>): Promise<void> {
  const problem = await node.evictor.change(budget);
  if (problem !== undefined)
    throw new CommandAborted(`ERR CONFIG SET failed (possibly related to argument 'maxmemory') - ${problem}`);
}

async function setEventClasses({ node }: AdminCall, classes: number): Promise<typeof EVENTS_SET> {
  await node.broker.setEventClasses(classes, node.wallMs());
  return EVENTS_SET;
}

/** Returns the planned changes, or an error reply as a string. */
function planAll(call: AdminCall): Planned | string {
  const { args } = call;
  if (args.count % 2 !== 0) return wrongArity({ name: 'config|set' });
  const planned: Planned = { changes: [], password: undefined, eventClasses: undefined };
  const named = new Set<string>();
  for (let at = 2; at < args.count; at += 2) {
    const name = call.text(at);
    const setting = SETTINGS.find((one) => one.name === name.toLowerCase());
    if (setting === undefined) return `ERR Unknown option or number of arguments for CONFIG SET - '${name}'`;
    const problem = named.has(setting.name) ? 'duplicate parameter' : plan(call, setting, at + 1, planned);
    if (problem !== undefined) return `ERR CONFIG SET failed (possibly related to argument '${name}') - ${problem}`;
    named.add(setting.name);
  }
  return planned;
}

/**
 * Whether this CONFIG SET is allowed inside MULTI. A transaction cannot wait for a password to be stored, nor for a
 * ring's members to accept a new budget.
 */
function mayQueue(call: AdminCall): boolean {
  const planned = planAll(call);
  if (typeof planned === 'string') return true;
  const { budget, password } = planned;
  const changesBudget = budget !== undefined && call.node.evictor.settings.differsFrom(budget);
  return password === undefined && !(changesBudget && call.ringHost !== undefined);
}

/** Adds one change to `planned`. Returns an error message if it is invalid. */
function plan(call: AdminCall, setting: Setting, arg: number, planned: Planned): string | undefined {
  const { name, change, isFixed } = setting;
  if (name === 'requirepass') {
    planned.password = argText(call.args, arg);
    return undefined;
  }
  if (name === 'notify-keyspace-events') {
    const classes = parseEventClasses(argText(call.args, arg));
    if (typeof classes === 'string') return classes;
    planned.eventClasses = classes;
    return undefined;
  }
  if (name === 'maxmemory') {
    const maxBytes = parseRedisSize(call.text(arg));
    if (maxBytes === undefined) return 'argument must be a memory value';
    planned.budget = { ...planned.budget, maxBytes };
    return undefined;
  }
  if (name === 'maxmemory-policy') {
    const policy = evictionPolicyNamed(call.text(arg));
    if (policy === undefined) return `argument(s) must be one of the following: ${EVICTION_POLICIES.join(', ')}`;
    planned.budget = { ...planned.budget, policy };
    return undefined;
  }
  if (isFixed === true) {
    const only = String(setting.value(call.server));
    return call.text(arg).toLowerCase() === only ? undefined : `this node supports only "${only}"`;
  }
  if (change === undefined) return "can't set immutable config";
  const value = call.int64(arg);
  if (value === undefined) return "argument couldn't be parsed into an integer";
  if (value < change.min || value > change.max) {
    return `argument must be between ${change.min} and ${change.max} inclusive`;
  }
  planned.changes.push(() => change.set(call.server, clampToSafeInteger(value)));
  return undefined;
}
