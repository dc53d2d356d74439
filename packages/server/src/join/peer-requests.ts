/**
 * Requests that nodes exchange outside the transport, as JSON lines on the peer port: to join, to describe a standby
 * node, and to exchange addresses and clock readings. See `docs/internals/protocols/peer-auth.md`.
 */
import type { MemberAddress } from '@torc/base/address';
import { fallbackOn } from '@torc/base/errors';
import { protocolFeatures, UNNUMBERED_PROTOCOL } from '@torc/base/protocol';
import { parseJson } from '@torc/node/documents/json-checks';
import { normalizeHost, isWildcardAddress } from '../net/endpoint.ts';
import { isPort } from '../settings/node-address.ts';
import { type PeerListEntry, memberText, MAX_MEMBERS, parseMember, PeerListError } from '../settings/peer-list.ts';
import { type JoinSettings, parseJoinSettings } from './setting-differences.ts';

export interface SupportedPeerFeatures {
  /** The features that the node will announce in its handshakes. */
  readonly features?: readonly string[];
}

/** What a node reports about itself before it is added. */
export interface JoinerDescription extends SupportedPeerFeatures {
  /** Set if the node wants to be added as a new member. */
  readonly settings?: JoinSettings;
}

export type PeerRequest =
  /** `freeBytes` is the sender's free disk space. It is set if the sender wants to be added as a new member. */
  | ({ readonly kind: 'join'; readonly member: string; readonly freeBytes?: number } & JoinerDescription)
  /** Sent by a listed member with an empty directory. The reply is `PASSWORD_REFUSAL`, or else an empty object. */
  | { readonly kind: 'check-password' }
  /** Sent to a node that is not in a ring yet. The reply is a `JoinCandidate`. */
  | { readonly kind: 'describe' }
  /**
   * A request for the member addresses that the receiver knows. `address` announces the sender's own address. The
   * sender omits it when it is only checking whether another process is already running under its name. `hasMet`
   * is set if the sender has recorded a boot of the member that it calls.
   */
  | {
      readonly kind: 'roll-call';
      readonly clusterId: string;
      readonly address?: MemberAddress;
      readonly hasMet?: true;
    };

/** The reply to a `roll-call` request, with which members exchange addresses and clock readings. */
export interface AddressExchangeReply {
  readonly clusterId: string;
  readonly processId: number;
  /**
   * The responding node's current time, from the clock that it uses for key expiry. Absent while the node is
   * recovering.
   */
  readonly timeMs?: number;
  /** Set if the responding node stores keys. */
  readonly hasKeys?: boolean;
  /** The addresses of all members according to the responding node, including its own. */
  readonly places: ReadonlyMap<string, MemberAddress>;
}

/** Describes a node that is waiting to be added to a ring: its entry for the member list, and its free disk space. */
export interface JoinCandidate extends JoinerDescription {
  readonly member: PeerListEntry;
  readonly freeBytes: number;
}

type Fields = Readonly<Record<string, unknown>>;

/** Returns `undefined` for an invalid line. Unknown fields are ignored, so that later releases can add fields. */
export function parsePeerRequest(line: string): PeerRequest | undefined {
  const { kind, member, freeBytes, features, settings, clusterId, address: told, hasMet } = fieldsOf(parseJson(line));
  if (kind === 'describe' || kind === 'check-password') return { kind };
  if (kind === 'join' && typeof member === 'string')
    return { kind, member, ...(isSize(freeBytes) && { freeBytes }), ...descriptionOf(features, settings) };
  if (kind !== 'roll-call' || typeof clusterId !== 'string') return undefined;
  const address = addressOf(told);
  return { kind, clusterId, ...(address && { address }), ...(hasMet === true && { hasMet }) };
}

export function encodeJoinCandidate({
  member,
  freeBytes,
  features = protocolFeatures(),
  settings,
}: JoinCandidate): string {
  return JSON.stringify({ member: memberText(member), freeBytes, features, settings });
}

export function parseJoinCandidate(line: string): JoinCandidate | undefined {
  const { member, freeBytes, features, settings } = fieldsOf(parseJson(line));
  if (typeof member !== 'string' || !isSize(freeBytes)) return undefined;
  const entry = fallbackOn([PeerListError], undefined, () => parseMember(member));
  return entry && { member: entry, freeBytes, ...descriptionOf(features, settings) };
}

export function encodeAddressExchangeReply({ places, ...rest }: AddressExchangeReply): string {
  return JSON.stringify({ ...rest, places: Object.fromEntries(places) });
}

export function parseAddressExchangeReply(line: string): AddressExchangeReply | undefined {
  const { clusterId, processId, timeMs, hasKeys, places } = fieldsOf(parseJson(line));
  if (typeof clusterId !== 'string' || typeof processId !== 'number') return undefined;
  const entries = Object.entries(fieldsOf(places)).flatMap(([node, told]) => {
    const address = addressOf(told);
    return address === undefined ? [] : [[node, address] as const];
  });
  const time = Number.isSafeInteger(timeMs) ? { timeMs: timeMs as number } : {};
  return {
    clusterId,
    processId,
    ...time,
    ...(hasKeys === true && { hasKeys }),
    places: new Map(entries.slice(0, MAX_MEMBERS)),
  };
}

/** A member's protocol number according to its `TORC.STATUS`. Returns `undefined` for any other text. */
export function parseProtocolFromStatus(text: string): number | undefined {
  const { ring } = fieldsOf(parseJson(text));
  if (ring === undefined) return undefined;
  const { protocol } = fieldsOf(ring);
  return typeof protocol === 'number' ? protocol : UNNUMBERED_PROTOCOL;
}

function addressOf(value: unknown): MemberAddress | undefined {
  const { host, respPort, peerPort, tlsPort } = fieldsOf(value);
  if (typeof host !== 'string' || normalizeHost(host) !== host || isWildcardAddress(host)) return undefined;
  if (!isPort(respPort) || !isPort(peerPort)) return undefined;
  return { host, respPort, peerPort, ...(isPort(tlsPort) && { tlsPort }) };
}

function descriptionOf(features: unknown, settings: unknown): JoinerDescription {
  return {
    ...(Array.isArray(features) && { features: features.filter((one) => typeof one === 'string') }),
    ...(settings !== undefined && { settings: parseJoinSettings(fieldsOf(settings)) }),
  };
}

function isSize(value: unknown): value is number {
  return typeof value === 'number' && value >= 0;
}

function fieldsOf(value: unknown): Fields {
  return typeof value === 'object' && value !== null ? (value as Fields) : {};
}
