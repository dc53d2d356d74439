/** RESP server metrics: connections, commands and errors. */
import type { CommandCallStats } from '@torc/commands/admin/info/command-stats';
import { ERROR_PREFIX_BY_REJECTION_CODE } from '@torc/commands/render';
import type { ServerInfo } from '../admin/server-info.ts';
import { type Labels, type Metric, defineMetrics, fillMissingCountsWithZero } from './metric.ts';

/**
 * The error codes in `docs/reference/errors.md`. Their counters are exported from the start, with value 0. Other codes
 * appear when they first occur.
 */
export const ERROR_CODES: readonly string[] = [
  ...new Set(Object.values(ERROR_PREFIX_BY_REJECTION_CODE)),
  'IOERR',
  'EXECABORT',
  'NOAUTH',
  'WRONGPASS',
  'NOPERM',
  'DENIED',
  'UNKNOWN',
  'UNBLOCKED',
  'WRONGTYPE',
  'BUSYKEY',
  'LOADING',
  'MOVED',
  'TAKEN',
  'REFUSED',
  'NOPROTO',
  'NOSCRIPT',
  'BUSY',
  'NOTBUSY',
  'NOFEED',
  'RESYNC',
];

const WORK_STAGES = ['queued', 'receiving', 'forwarding', 'execution', 'transactions', 'output'] as const;

export const RESP_METRICS: readonly Metric[] = defineMetrics({
  torc_connections: {
    help: 'Open client connections.',
    read: ({ info }) => info.connections(),
  },
  torc_waiting_commands: {
    help: 'Commands that are waiting, by reason. A connection that is not being read counts as one command.',
    labels: ['reason'],
    read: ({ info }) => info.waitingCommands(),
  },
  torc_work_memory_bytes: {
    help: 'Memory of work in progress. Large commands wait while a stage has reached its limit.',
    labels: ['stage'],
    read: ({ info }) => WORK_STAGES.map((stage) => [{ stage }, info.node.workMemory[stage].bytes]),
  },
  torc_work_memory_waiting: {
    help: 'Large commands and replies that are waiting for memory, for a flush or for the next turn of the event loop.',
    read: ({ info }) => info.node.workMemory.waiterCount,
  },
  torc_connections_limit: {
    help: 'Maximum number of client connections (--max-connections).',
    read: ({ info }) => info.maxConnections,
  },
  torc_connections_accepted_total: {
    help: 'Connections accepted. A rate close to the command rate means that clients do not reuse connections.',
    read: ({ info }) => info.totalConnections,
  },
  torc_connections_refused_total: {
    help: 'Connections rejected because the connection limit was reached.',
    read: ({ info }) => info.refusedConnections,
  },
  torc_connections_waiting: {
    help: 'New connections that are queued by --connection-rate or --tls-connection-rate, or are in the TLS handshake.',
    read: ({ info }) => info.waitingConnections(),
  },
  torc_http_responses_total: {
    help: 'Responses on --http-port, by status code. HTTP clients also count in the metrics of connections and commands.',
    labels: ['status'],
    read: ({ info }) => [...info.httpResponses].map(([status, count]) => [{ status: String(status) }, count]),
  },
  torc_tls_handshakes_failed_total: {
    help: 'Failed TLS handshakes with clients. The log event handshake-failed gives the reason.',
    read: ({ info }) => info.failedHandshakes(),
  },
  torc_tls_days_left: {
    help: 'Whole days until the node certificate or CA certificate expires; negative after expiry. Only with TLS.',
    labels: ['of'],
    read: ({ info }) => {
      const days = info.certificateDays();
      return { certificate: days?.certificateDays, authority: days?.authorityDays };
    },
  },
  torc_overloaded_commands_total: {
    help: 'Commands rejected for exceeding --latency-budget. The scope is "node" if this node was too busy to start the command, and "ring" if the command was queued behind earlier commands that were still waiting for other nodes.',
    labels: ['scope'],
    read: ({ info }) => info.overloaded,
  },
  torc_client_received_bytes_total: {
    help: 'Bytes received from clients.',
    read: ({ info }) => info.traffic.inputBytes,
  },
  torc_client_sent_bytes_total: {
    help: 'Bytes written to client sockets.',
    read: ({ info }) => info.traffic.outputBytes,
  },
  torc_client_socket_writes_total: {
    help: 'Writes to client sockets. The replies to pipelined commands share a write.',
    read: ({ info }) => info.traffic.socketWrites,
  },
  torc_commands_total: {
    help: 'Commands received from clients, regardless of outcome.',
    read: ({ info }) => info.totalCommands,
  },
  torc_command_duration_seconds: {
    help: 'Command execution time, by command. On a standalone node it excludes disk waits; in a ring it is the time until the reply. Reset by CONFIG RESETSTAT.',
    labels: ['command'],
    durations: ({ info }) => byCommand(info, (counts) => counts),
  },
  torc_commands_failed_total: {
    help: 'Commands that ran and returned an error. Reset by CONFIG RESETSTAT.',
    labels: ['command'],
    read: ({ info }) => byCommand(info, ({ failed }) => failed),
  },
  torc_commands_rejected_total: {
    help: 'Commands rejected before execution, for example for invalid arguments. Reset by CONFIG RESETSTAT.',
    labels: ['command'],
    read: ({ info }) => byCommand(info, ({ rejected }) => rejected),
  },
  torc_errors_total: {
    help: 'Error replies, by code. ERR is a client error; the runbook explains the others. Reset by CONFIG RESETSTAT.',
    labels: ['code'],
    read: ({ info }) =>
      fillMissingCountsWithZero(ERROR_CODES, info.stats.errors).map(([code, count]) => [{ code }, count]),
  },
  torc_slow_commands_total: {
    help: 'Commands that took longer than slowlog-log-slower-than. SLOWLOG GET shows the most recent ones.',
    read: ({ info }) => info.stats.slowLog.total,
  },
  torc_batches_refused_total: {
    help: 'Write batches rejected because the disk was full. Every write in them failed with DISKFULL.',
    read: ({ info }) => info.refusedBatches,
  },
});

function byCommand<T>({ stats }: ServerInfo, read: (counts: CommandCallStats) => T): (readonly [Labels, T])[] {
  return [...stats.counts].map(([{ name }, counts]) => [{ command: name }, read(counts)]);
}
