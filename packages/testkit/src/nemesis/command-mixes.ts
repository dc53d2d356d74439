/**
 * The command mixes of the linearizability workload (`LinearizabilityLoad`). Each client picks its commands from one
 * mix.
 */
import type { CommandMix } from './linearizability-load.ts';
import type { Transaction } from './string-model.ts';

/** Parses a transaction. Commands separated by `; ` form one MULTI. */
export function parseTransaction(text: string): Transaction {
  return text.split('; ').map((command) => command.split(' '));
}

/**
 * Whether the keys of a hash slot are used as counters. This is true for every third slot. Counters are never reset, so
 * an increment that is lost or applied twice is visible in all later replies.
 */
function isCounter(lane: number): boolean {
  return lane % 3 === 0;
}

/**
 * The set of commands that test clients send through Torc's client library, which supports GET, SET and DEL. These
 * commands are linearizable only at consistency level `strict`. At level `sloppy`, they may be served by a sloppy
 * quorum.
 */
export const getSetDelCommandMix: CommandMix = ([a], value) =>
  [`GET ${a}`, `GET ${a}`, `SET ${a} ${value}`, `SET ${a} ${value}`, `DEL ${a}`].map(parseTransaction);

/**
 * A mix of commands that are always executed by the partition's leader. This makes them linearizable at consistency
 * level `sloppy` as well as `strict`.
 */
export const leaderExecutedCommandMix: CommandMix = ([a, b], value, lane) => {
  const writes = isCounter(lane)
    ? [`INCR ${a}`, `INCR ${b}`, `INCR ${a}; INCR ${b}`]
    : [
        `SET ${a} ${value} NX`,
        `APPEND ${a} ${value}`,
        `GETDEL ${a}`,
        `GETSET ${b} ${value}`,
        `GETDEL ${a}; APPEND ${b} ${value}`,
        `SET ${a} ${value}; SET ${b} ${value}`,
      ];
  return [`GET ${a}; GET ${b}`, ...writes].map(parseTransaction);
};

export const strictConsistencyCommandMix: CommandMix = (keys, value, lane) => [
  ...leaderExecutedCommandMix(keys, value, lane),
  parseTransaction(`GET ${keys[1]}`),
  ...(isCounter(lane) ? [parseTransaction(`GET ${keys[0]}`)] : getSetDelCommandMix(keys, value, lane)),
];
