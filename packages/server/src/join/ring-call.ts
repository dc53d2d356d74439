/**
 * Recognizes that another ring has a member with this node's name and address. The first node of a ring has flags that
 * create a new store on an empty directory, so only the other members can tell it that it has lost its disk. They call
 * it while its peer port is closed, and it waits for such a call before it creates the store.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { MemberAddress } from '@torc/base/address';
import { MembershipError } from '@torc/ring/membership/enrol';
import { FalseRingError } from '@torc/ring/membership/false-ring';
import type { PeerPort } from '../ports/transport-tcp.ts';
import { addressText } from '../settings/node-address.ts';
import { parsePeerRequest, type PeerRequest } from './peer-requests.ts';

export const FOUNDER_CALL_INTERVAL_MS = 100;
export const RING_CALL_WAIT_MS: number = 3 * FOUNDER_CALL_INTERVAL_MS;

/** A roll call of a running member, which has met a member of the receiver's name. */
export interface RingCall {
  readonly peer: string;
  readonly address: MemberAddress;
  readonly clusterId: string;
}

/** A node that merely lists the receiver in `--peers` or `--join` proves nothing. */
export function ringCallOf(peer: string, question: PeerRequest | undefined, isByName: boolean): RingCall | undefined {
  if (question?.kind !== 'roll-call' || question.address === undefined) return undefined;
  const { address, clusterId, hasMet } = question;
  return isByName && hasMet === true ? { peer, address, clusterId } : undefined;
}

/** Takes over the port's requests. Resolves to `undefined` if no ring calls within `RING_CALL_WAIT_MS`. */
export function awaitRingCall({ authenticator }: PeerPort): Promise<RingCall | undefined> {
  const called = new Promise<RingCall>((resolve) => {
    authenticator.onRequest = (from, line, isByName) => {
      const call = ringCallOf(from, parsePeerRequest(line), isByName);
      if (call !== undefined) resolve(call);
      return undefined;
    };
  });
  return Promise.race([called, sleep(RING_CALL_WAIT_MS, undefined)]);
}

/** The error of a node whose directory is still empty. */
export function newRingRefusal(node: string, call: RingCall): MembershipError {
  return new MembershipError(
    `the directory is empty, but ${claimText(node, call)}. To create a new store, choose another --port, or remove ${node} from that ring`,
  );
}

/** The error of a node that may have served clients. */
export function falseRingError(node: string, call: RingCall): FalseRingError {
  return new FalseRingError(claimText(node, call));
}

function claimText(node: string, { peer, address, clusterId }: RingCall): string {
  return `${peer} of cluster ${clusterId} expects the member ${node} at this address. If that member has lost its disk, start it on an empty directory with --node ${node} --join ${addressText(address)}, and without --bootstrap, --expect and --peers`;
}
