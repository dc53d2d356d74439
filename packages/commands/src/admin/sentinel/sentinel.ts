/**
 * SENTINEL: the queries with which clients find a master. Every node answers them for the ring, and a standalone node
 * for itself. Failover is automatic, so the subcommands that configure a Sentinel do not exist.
 */
import type { SentinelClients } from '@torc/control/sentinel/sentinel-clients';
import type { ReplyBuffer } from '@torc/wire/resp/reply-buffer';
import type { AdminCall, AdminContainerCommand, AdminSubcommand } from '../admin-server.ts';
import { isObserver, mustRefuseMasters, probesWithMasters } from './sentinel-probes.ts';
import { masterFields, replicaFields, sentinelFields, type SentinelView, sentinelView } from './sentinel-view.ts';

/** Predis asks its next Sentinel only after this error code. */
const NO_MASTER = 'IDONTKNOW this node knows no master that reaches a majority: ask another node';

const NOT_A_SENTINEL = 'ERR this port serves data: Redis Insight can use a Sentinel only on --sentinel-port';

const replicas: AdminSubcommand = {
  since: '5.0.0',
  summary: 'Describes the members other than the master.',
  complexity: 'O(N)',
  begin: (call) => (namesMaster(call) ? clientsToNotify(call)?.noteReplicaQuery() : undefined),
  ...aboutMaster((view, reply) => reply.value(view.replicas.map((replica) => replicaFields(replica, view)))),
};

export const sentinel: AdminContainerCommand = {
  name: 'sentinel',
  since: '2.8.4',
  summary: 'Describes the ring in the format that Redis Sentinel clients expect.',
  helpSince: '6.2.0',
  shared: { flags: ['admin', 'noscript', 'loading', 'stale', 'no_multi'], needsConnection: true },
  subcommands: {
    ckquorum: {
      summary: 'Checks that this node reaches a majority of the ring.',
      ...aboutMaster(({ hasMajority, sentinels, quorum }, reply) => {
        const usable = 1 + sentinels.filter(({ isDown }) => !isDown).length;
        if (hasMajority)
          reply.status(`OK ${usable} usable Sentinels. Quorum and failover authorization can be reached`);
        else if (usable < quorum) reply.error(`NOQUORUM ${usable} usable Sentinels, but the quorum is ${quorum}`);
        else reply.error(`NOQUORUM ${usable} usable Sentinels, but they hold too few of the ring's replicas`);
      }),
    },
    'get-master-addr-by-name': {
      summary: 'Returns the host and port of the node that the ring has elected as its master.',
      syntax: 'master-name',
      run(call): void {
        if (!namesMaster(call)) return call.reply.nullArray();
        noteMasterQuery(call);
        const { master, mayNameMaster } = sentinelView(call);
        if (mayNameMaster) call.reply.value([master.host, String(master.port)]);
        else call.reply.error(NO_MASTER);
      },
    },
    master: {
      summary: 'Describes the node that clients should use.',
      ...aboutMaster((view, reply) => reply.value(masterFields(view)), noteMasterQuery),
    },
    masters: {
      summary: 'Like SENTINEL MASTER, as a list with one entry.',
      run(call): void {
        if (mustRefuseMasters(call.session)) return call.reply.error(NOT_A_SENTINEL);
        if (!probesWithMasters(call.session)) noteMasterQuery(call);
        call.reply.value([masterFields(sentinelView(call))]);
      },
    },
    myid: {
      since: '6.2.0',
      summary: 'Returns the ID of this node, as CLUSTER MYID does.',
      run: (call) => call.reply.text(sentinelView(call).ownId),
    },
    replicas,
    sentinels: {
      summary: 'Describes the members other than this node.',
      complexity: 'O(N)',
      ...aboutMaster((view, reply) => reply.value(view.sentinels.map(sentinelFields))),
    },
    slaves: { ...replicas, since: '2.8.0', summary: 'The older name of SENTINEL REPLICAS.' },
  },
};

/** Declares a subcommand whose only argument is the name of the master. */
function aboutMaster(
  answer: (view: SentinelView, reply: ReplyBuffer) => void,
  onQuery?: (call: AdminCall) => void,
): Omit<AdminSubcommand, 'summary'> {
  return {
    syntax: 'master-name',
    run(call): void {
      if (!namesMaster(call)) return call.reply.error('ERR No such master with that name');
      onQuery?.(call);
      answer(sentinelView(call), call.reply);
    },
  };
}

function noteMasterQuery(call: AdminCall): void {
  clientsToNotify(call)?.noteMasterQuery();
}

function clientsToNotify({ ringHost, session }: AdminCall): SentinelClients | undefined {
  return isObserver(session) ? undefined : ringHost?.ring.sentinelMaster.clients;
}

function namesMaster(call: AdminCall): boolean {
  const { sentinelName } = call.server;
  return call.text(2, sentinelName.length + 1) === sentinelName;
}
