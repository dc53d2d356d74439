/** Who answers what a peer says. */
import type { Clock } from '@torc/base/ports/clock';
import type { LeaderRing } from '../leader/leader-ring.ts';
import type { StampSource } from '../replica/stamp-source.ts';
import type { SeatAuthority } from './authority.ts';
import type { HomeService } from './home-service.ts';
import type { PeerListener, Peers } from './peers.ts';
import type { RingCoordinator } from './ring-coordinator.ts';
import type { RingView } from './ring-view.ts';
import type { HomePages } from './scan/home-pages.ts';
import { spreadTopology } from './spread-topology.ts';
import type { Greeter } from './standing/greeter.ts';

export interface Listening {
  readonly clock: Clock;
  readonly stamps: StampSource;
  readonly ring: RingView;
  readonly peers: Peers;
  readonly homes: HomeService;
  readonly pages: HomePages;
  readonly authority: SeatAuthority;
  readonly greeter: Greeter;
  readonly coordinator: RingCoordinator;
  readonly leaders: LeaderRing | undefined;
}

/** `parts` is asked with each message: the peers, which hear it, are there before most of them. */
export function peerListener(parts: () => Listening): PeerListener {
  return {
    serve: (from, request, deadlineMs) => {
      const { authority, greeter, homes, pages } = parts();
      if (request.kind === 'scan-page') return pages.serve(request, deadlineMs);
      if (request.kind === 'greet') return greeter.serve(from, request);
      if (request.kind === 'change-seats') return authority.serve(from, request, deadlineMs);
      return homes.serve(request, deadlineMs);
    },
    carry: (request, deadlineMs, answer) => parts().coordinator.carry(request, deadlineMs, answer),
    take: (request, deadlineMs, answer) => parts().homes.take(request, deadlineMs, answer),
    told: (from, message) => {
      const { clock, leaders, peers, ring, stamps } = parts();
      if (message.kind === 'exchange') return false;
      if (message.kind === 'lead') return leaders?.received(from, message.body) === true;
      if (message.kind === 'run') return leaders?.told(from, message.body) === true;
      spreadTopology(clock, ring, peers, stamps, from, message);
      return true;
    },
    reached: (peer) => {
      parts().greeter.reached(peer);
      parts().leaders?.reached(peer);
    },
    bulkLost: () => {},
    lost: (peer) => parts().leaders?.lost(peer),
    left: (peer) => parts().leaders?.left(peer),
  };
}
