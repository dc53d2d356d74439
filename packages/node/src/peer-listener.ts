/** Who answers what a peer says. */
import type { StampSource } from './time/stamp-source.ts';
import type { MemberHeat } from './balancing/member-heat.ts';
import type { SplitProposer } from './membership/split-proposer.ts';
import type { GossipHost } from './membership/gossip-host.ts';
import type { Mover } from './moves/mover.ts';
import { fetchRecord } from './peers/fetch-record.ts';
import type { PeerListener, Peers } from './peers/peers.ts';
import { listKeys, type ScanParts } from './scan/key-lister.ts';
import { spreadTopology } from './membership/spread-topology.ts';
import type { StartCheck } from './membership/start-check.ts';
import type { TopologyMaker } from './membership/topology-maker.ts';
import type { UsersExchange } from './membership/users-exchange.ts';
import { refused } from './peers/peer-request.ts';

export interface Listening extends ScanParts {
  readonly stamps: StampSource;
  readonly peers: Peers;
  readonly changes: TopologyMaker;
  readonly startCheck: StartCheck;
  readonly gossip: GossipHost;
  readonly mover: Mover;
  readonly heat: MemberHeat;
  readonly splitProposer: SplitProposer;
  readonly users: UsersExchange | undefined;
}

/** `parts` is asked with each message: the peers, which hear it, are there before most of them. */
export function peerListener(parts: () => Listening): PeerListener {
  return {
    serve: (from, request, deadlineMs) => {
      const { changes, startCheck, node } = parts();
      if (request.kind === 'list-keys') return listKeys(parts(), request, deadlineMs);
      if (request.kind === 'greet') return startCheck.serve(from, request);
      if (request.kind === 'change-replicas') return changes.serve(from, request, deadlineMs);
      if (request.kind === 'ask-voter') return changes.vote(from, request.body);
      if (request.kind === 'merge-users') {
        return parts().users?.serve(from, request.document) ?? Promise.resolve(refused('bad-message', 'no users here'));
      }
      if (request.kind === 'ask-time') return Promise.resolve({ kind: 'time', wallMs: node.wallMs() });
      if (request.kind === 'ask-load') return parts().heat.survey.serve();
      if (request.kind === 'survey' || request.kind === 'take-stock') return parts().mover.inquiries.serve(request);
      if (request.kind === 'put-slice') return parts().leaders.transfers.receiver.serve(from, request);
      if (request.kind === 'fetch') return fetchRecord(node, request.bucket, request.key);
      return parts().leaders.antiEntropy.follower.serve(from, request);
    },
    onMessage: (from, message) => {
      const { clock, leaders, peers, ring, stamps } = parts();
      if (message.kind === 'lead') return leaders.received(from, message.body);
      if (message.kind === 'run') return leaders.onMessage(from, message.body);
      if (message.kind === 'gossip') return parts().gossip.received(from, message.body);
      if (message.kind === 'steer') parts().heat.steering.received(message);
      else spreadTopology(clock, ring, peers, stamps, from, message);
      return true;
    },
    reached: (peer) => {
      parts().startCheck.reached(peer);
      parts().leaders.reached(peer);
      parts().users?.reached(peer);
    },
    round: () => {
      parts().gossip.round();
      parts().changes.round();
      parts().splitProposer.round();
    },
    lost: (peer) => {
      parts().leaders.lost(peer);
      parts().users?.lost(peer);
    },
    left: (peer) => parts().leaders.left(peer),
  };
}
