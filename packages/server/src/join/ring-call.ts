/**
 * Recognizes that another ring has a member with this node's name and address. The first node of a ring has flags that
 * create a new store on an empty directory, so only the other members can tell it that it has lost its disk. They call
 * it while its peer port is closed, and it waits for such a call before it creates the store.
 */
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import type { MemberAddress } from '@torc/base/address';
import { MembershipError } from '@torc/ring/membership/enrol';
import { FalseRingError } from '@torc/ring/membership/false-ring';
import type { PeerPort } from '../ports/transport-tcp.ts';
import { addressText } from '../settings/node-address.ts';
import { parsePeerRequest, type PeerRequest } from './peer-requests.ts';

export const FOUNDER_CALL_INTERVAL_MS = 50;
const RING_CALL_WAIT_MS = 2 * FOUNDER_CALL_INTERVAL_MS;
/** The wait is extended up to this limit while a caller is being authenticated. */
const MAX_RING_CALL_WAIT_MS = 1000;
const POLL_MS = 10;

const NOTICE = /^\*2\r\n\$4\r\nPING\r\n\$\d+\r\ntorc member ([\w.-]{1,64}) expects ([\w.-]{1,64})\r\n$/;
const MAX_NOTICE_BYTES = 200;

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

/** The command that asks a standalone node to open its peer port for a call. It is harmless to any other server. */
export function ringNotice(from: string, to: string): readonly string[] {
  return ['PING', `torc member ${from} expects ${to}`];
}

/** Returns `undefined` unless the bytes are a notice for `node`. */
export function ringNoticeSender(bytes: Uint8Array, node: string): string | undefined {
  if (bytes.length > MAX_NOTICE_BYTES) return undefined;
  const [, from, to] = NOTICE.exec(Buffer.from(bytes).toString('latin1')) ?? [];
  return to === node ? from : undefined;
}

/** Resolves when a ring that can reach the port has had time to call. */
export async function giveRingTimeToCall({ authenticator }: PeerPort): Promise<void> {
  const untilMs = performance.now() + MAX_RING_CALL_WAIT_MS;
  await sleep(RING_CALL_WAIT_MS);
  // After a pause of the process, timers run before waiting connections are accepted.
  await nextTurn();
  while (authenticator.hasPending && performance.now() < untilMs) await sleep(POLL_MS);
}

/** Takes over the port's requests. Resolves to `undefined` if no ring calls in time. */
export async function awaitRingCall(port: PeerPort): Promise<RingCall | undefined> {
  let call: RingCall | undefined;
  port.authenticator.onRequest = (from, line, isByName) => {
    call ??= ringCallOf(from, parsePeerRequest(line), isByName);
    return undefined;
  };
  await giveRingTimeToCall(port);
  return call;
}

/** The error of a node whose directory is still empty. */
export function newRingRefusal(node: string, call: RingCall): MembershipError {
  return new MembershipError(
    `the directory is empty, but ${claimText(node, call)}. To create a new store, choose another --port, remove ${node} from that ring, or stop that ring's members`,
  );
}

/** The error of a node that may have served clients. */
export function falseRingError(node: string, call: RingCall): FalseRingError {
  return new FalseRingError(claimText(node, call));
}

function claimText(node: string, { peer, address, clusterId }: RingCall): string {
  return `${peer} of cluster ${clusterId} expects the member ${node} at this address. If that member has lost its disk, start it on an empty directory with --node ${node} --join ${addressText(address)}, and without --bootstrap, --expect and --peers`;
}
