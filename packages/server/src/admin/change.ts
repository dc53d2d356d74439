/** TORC.CHANGE: the server side of `torc add`, `remove`, `replace`, `weight`, `rebalance` and `replicas`. */
import { jsonOrErrorReply } from '@torc/commands/admin/ring/json-reply';
import { NOT_AN_INTEGER, SYNTAX_ERROR } from '@torc/commands/args';
import { COMMAND_REQUIRES_RING_ERROR } from '@torc/commands/errors';
import { renderError, type ReplyRenderer } from '@torc/commands/render';
import { MAX_NODES_PER_REQUEST } from '@torc/ring/membership/change-results';
import { DEFAULT_REPLICAS, type ReplicationFactor, replicationFactorOf } from '@torc/ring/membership/initial-replicas';
import { memberOf } from '@torc/control/member';
import { SHARDING_LAYOUTS } from '@torc/control/status/database-status';
import type { MembershipChangeCommand } from '../join/membership-change-handler.ts';
import { type NewRingChoices, parseDatabaseList, pinnedShardingLayoutConflict } from '../settings/database-list.ts';
import { parseAddress } from '../settings/node-address.ts';
import { PeerListError } from '../settings/peer-list.ts';
import { changedReplicas, parseReplicas, parseReplicasChange } from '../settings/replicas.ts';
import type { ServerCommandCall, ServerContainerCommand, ServerSubcommand } from './server-info.ts';

/** Maximum length of an argument. It fits an address with the longest valid host name. */
const MAX_CHARS = 300;
/** Fits 15 data centres with the longest valid names. */
const MAX_FACTOR_CHARS = 1024;
const MAX_WEIGHT = 65_535;

const CHANGE_SYNTAX =
  '<ADD address ... [SHARDED databases] [UNSHARDED databases] [REPLICAS factor] | REMOVE node ... [FEWERCOPIES] | REPLACE node address | WEIGHT {node weight:integer} ... | REBALANCE | REPLICAS factor>';

export const torcMembershipChangeCommand: ServerContainerCommand = {
  name: 'torc.change',
  since: '0.1.0',
  helpSince: '0.1.0',
  summary: 'Adds, removes and replaces members; used by torc add, torc remove and related commands.',
  shared: { flags: ['admin', 'stale', 'no_multi'], complexity: 'O(P) with P partitions' },
  subcommands: {
    plan: changeSubcommand(
      'plan',
      'Returns the replica moves that a membership change would cause, as JSON, without applying it.',
    ),
    apply: changeSubcommand('apply', 'Starts a membership change and returns its status as JSON.'),
    pause: controlSubcommand('pause', 'Pauses a membership change: no new replica moves are started.'),
    resume: controlSubcommand('resume', 'Resumes a paused membership change.'),
    cancel: controlSubcommand('cancel', 'Cancels an unfinished membership change and moves its replicas back.'),
  },
};

/**
 * Builds the subcommand that plans or applies a membership change. The subcommand must also work on a standalone node,
 * which becomes a ring when a member is added. It therefore uses the `begin` hook instead of the usual `onRing` hook,
 * which runs only on ring members.
 */
function changeSubcommand(verb: 'plan' | 'apply', summary: string): ServerSubcommand {
  return {
    summary,
    syntax: CHANGE_SYNTAX,
    comesAfterAll: true,
    async begin(call): Promise<ReplyRenderer> {
      const { changes } = call.server;
      const order = parseChange(call);
      if (typeof order === 'string') return renderError(order);
      if (changes === undefined) return renderError('ERR the members of an embedded ring cannot be changed');
      return jsonOrErrorReply(await changes[verb](order));
    },
    run: ({ reply, result }) => (result as ReplyRenderer)(reply),
  };
}

function controlSubcommand(verb: 'pause' | 'resume' | 'cancel', summary: string): ServerSubcommand {
  return {
    summary,
    syntax: 'id:integer',
    run: ({ reply }) => reply.error(COMMAND_REQUIRES_RING_ERROR),
    async onRing(call, ring) {
      const id = call.integer(2);
      return id === undefined ? renderError(NOT_AN_INTEGER) : jsonOrErrorReply(await ring.growth[verb](id));
    },
  };
}

/**
 * Parses a membership change from the command's arguments, starting at index 2. If they are invalid, returns the error
 * reply as a string.
 */
function parseChange(call: ServerCommandCall): MembershipChangeCommand | string {
  const more = call.args.count - 3;
  const is = (word: string, count: number): boolean => more === count && call.isWord(2, word);
  const text = (arg: number): string => call.text(arg, MAX_CHARS);
  try {
    if (more > 0 && call.isWord(2, 'add')) return parseAddition(call);
    if (is('replace', 2)) return { kind: 'replace', node: text(3), at: parseAddress(text(4)) };
    if (is('replicas', 1)) return { kind: 'replicas', factor: requestedFactor(call) };
  } catch (error) {
    if (!(error instanceof PeerListError)) throw error;
    return `ERR ${error.message}`;
  }
  if (more > 0 && call.isWord(2, 'remove')) return parseRemoval(call);
  if (more % 2 === 0 && call.isWord(2, 'weight')) return parseWeights(call);
  return is('rebalance', 0) ? { kind: 'rebalance' } : SYNTAX_ERROR;
}

function requestedFactor(call: ServerCommandCall): ReplicationFactor {
  const topology = memberOf(call.node)?.ring.topology;
  const dcs = topology?.members.filter(({ state }) => state !== 'leaving').map(({ dc }) => dc) ?? [];
  const current = topology === undefined ? DEFAULT_REPLICAS : replicationFactorOf(topology);
  return changedReplicas(current, dcs, parseReplicasChange(call.text(3, MAX_FACTOR_CHARS)));
}

function parseRemoval(call: ServerCommandCall): MembershipChangeCommand | string {
  const allowsFewerCopies = call.args.count > 4 && call.isWord(call.args.count - 1, 'fewercopies');
  const count = call.args.count - 3 - Number(allowsFewerCopies);
  if (count > MAX_NODES_PER_REQUEST) return tooManyNodes('removed');
  const [node = '', ...others] = Array.from({ length: count }, (_, at) => call.text(3 + at, MAX_CHARS));
  return { kind: 'remove', node, others, allowsFewerCopies };
}

function parseWeights(call: ServerCommandCall): MembershipChangeCommand | string {
  const count = (call.args.count - 3) / 2;
  if (count > MAX_NODES_PER_REQUEST) return tooManyNodes('changed');
  const weights = Array.from({ length: count }, (_, at) => ({
    node: call.text(3 + 2 * at, MAX_CHARS),
    weight: call.integer(4 + 2 * at) ?? -1,
  }));
  if (weights.some(({ weight }) => weight < 0 || weight > MAX_WEIGHT)) return NOT_AN_INTEGER;
  const [first, ...others] = weights;
  return first === undefined ? SYNTAX_ERROR : { kind: 'weight', ...first, others };
}

function tooManyNodes(verb: string): string {
  return `ERR at most ${MAX_NODES_PER_REQUEST} nodes can be ${verb} at once`;
}

function parseAddition(call: ServerCommandCall): MembershipChangeCommand | string {
  let arg = 4;
  // Unlike the name of an option, an address contains a colon.
  for (; arg < call.args.count && call.text(arg, MAX_CHARS).includes(':'); arg += 1) {
    if (arg - 3 === MAX_NODES_PER_REQUEST) return tooManyNodes('added');
  }
  if ((call.args.count - arg) % 2 !== 0) return SYNTAX_ERROR;
  const at = Array.from({ length: arg - 3 }, (_, index) => parseAddress(call.text(3 + index, MAX_CHARS)));
  let pins: NewRingChoices | undefined;
  for (; arg < call.args.count; arg += 2) {
    if (call.isWord(arg, 'replicas') && pins?.replicas === undefined) {
      pins = { ...pins, replicas: parseReplicas(call.text(arg + 1, MAX_CHARS)) };
      continue;
    }
    const layout = SHARDING_LAYOUTS.find((one) => call.isWord(arg, one));
    if (layout === undefined || pins?.[layout] !== undefined) return SYNTAX_ERROR;
    pins = { ...pins, [layout]: parseDatabaseList(call.text(arg + 1, MAX_CHARS)) };
  }
  const conflict = pinnedShardingLayoutConflict(pins ?? {});
  return conflict === undefined ? { kind: 'add', at, ...(pins && { pins }) } : `ERR ${conflict}`;
}
