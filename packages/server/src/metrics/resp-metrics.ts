/** Metrics of the RESP server: connections, commands by their names, errors by their codes. */
import type { CommandCounts } from '../resp/info/command-stats.ts';
import type { ServerInfo } from '../resp/server-info.ts';
import { withZeros, type Labels, type Metric } from './metric.ts';

/** Those of `docs/operating/errors.md`. Others, which only a newer part of Torc can have, are counted when they come. */
export const ERROR_CODES: readonly string[] = [
  'ERR',
  'DISKFULL',
  'OOM',
  'DAMAGED',
  'IOERR',
  'SIBLINGS',
  'STOPPED',
  'EXECABORT',
  'WRONGPASS',
  'UNAVAILABLE',
  'TIMEOUT',
  'LEVEL',
  'UNKNOWN',
  'LOADING',
  'TAKEN',
  'REFUSED',
  'NOPROTO',
];

export const RESP_METRICS: readonly Metric[] = [
  {
    name: 'torc_connections',
    type: 'gauge',
    help: 'Clients connected now.',
    read: ({ info }) => info.connections(),
  },
  {
    name: 'torc_connections_limit',
    type: 'gauge',
    help: 'Clients that may be connected at once: --max-connections.',
    read: ({ info }) => info.maxConnections,
  },
  {
    name: 'torc_connections_accepted_total',
    type: 'counter',
    help: 'Connections taken. A rate near that of commands means that clients do not keep theirs.',
    read: ({ info }) => info.totalConnections(),
  },
  {
    name: 'torc_connections_refused_total',
    type: 'counter',
    help: 'Connections turned away because the limit was reached.',
    read: ({ info }) => info.refusedConnections(),
  },
  {
    name: 'torc_client_received_bytes_total',
    type: 'counter',
    help: 'Bytes that came from clients.',
    read: ({ info }) => info.traffic.inputBytes,
  },
  {
    name: 'torc_client_sent_bytes_total',
    type: 'counter',
    help: 'Bytes that were handed over for clients.',
    read: ({ info }) => info.traffic.outputBytes,
  },
  {
    name: 'torc_commands_total',
    type: 'counter',
    help: 'Commands taken from clients, whatever came of them.',
    read: ({ info }) => info.totalCommands(),
  },
  {
    name: 'torc_command_duration_seconds',
    type: 'histogram',
    help: 'How long commands ran, by name; its count is how many ran. On a node that is alone without waits for the disk or a sync, in a ring until the answer was there. CONFIG RESETSTAT begins anew.',
    labels: ['command'],
    read: ({ info }) => byCommand(info, (counts) => counts),
  },
  {
    name: 'torc_commands_failed_total',
    type: 'counter',
    help: 'Commands that ran and were answered with an error. CONFIG RESETSTAT begins anew.',
    labels: ['command'],
    read: ({ info }) => byCommand(info, ({ failed }) => failed),
  },
  {
    name: 'torc_commands_rejected_total',
    type: 'counter',
    help: 'Commands refused before they ran, such as for their arguments. CONFIG RESETSTAT begins anew.',
    labels: ['command'],
    read: ({ info }) => byCommand(info, ({ rejected }) => rejected),
  },
  {
    name: 'torc_errors_total',
    type: 'counter',
    help: 'Error replies by their code. ERR is the doing of clients; the runbook has the others. CONFIG RESETSTAT begins anew.',
    labels: ['code'],
    read: ({ info }) => withZeros(ERROR_CODES, info.stats.errors).map(([code, count]) => [{ code }, count]),
  },
  {
    name: 'torc_slow_commands_total',
    type: 'counter',
    help: 'Commands that took longer than slowlog-log-slower-than. SLOWLOG GET shows the last of them.',
    read: ({ info }) => info.stats.slowLog.total,
  },
  {
    name: 'torc_batches_refused_total',
    type: 'counter',
    help: 'Batches of writes that the full disk did not take: every write in them was answered DISKFULL.',
    read: ({ info }) => info.refusedBatches(),
  },
];

function byCommand<T>({ stats }: ServerInfo, read: (counts: CommandCounts) => T): (readonly [Labels, T])[] {
  return [...stats.counts].map(([{ name }, counts]) => [{ command: name }, read(counts)]);
}
