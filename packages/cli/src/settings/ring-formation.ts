/** Validates the settings with which one node creates a ring and other nodes join it. */
import type { FormClusterOptions } from '@torc/server/join/form-cluster';
import { addressText } from '@torc/server/settings/node-address';
import type { NewRingChoices } from '@torc/server/settings/database-list';
import type { PeerListEntry } from '@torc/server/settings/peer-list';
import { SettingsError } from './settings-error.ts';

/** Fields are present only if they were set explicitly. */
export interface RingFormationSettings {
  readonly expect?: number;
  readonly join?: string;
  readonly standby?: boolean;
  readonly joinsUnlisted?: boolean;
  readonly dc?: string;
  readonly rack?: string;
  readonly hostLabel?: string;
  readonly weight?: number;
}

interface RelatedSettings extends RingFormationSettings, NewRingChoices {
  readonly node?: string;
  readonly members?: readonly PeerListEntry[];
  readonly mayFound?: boolean;
  readonly buckets?: unknown;
  readonly partitions?: number;
  readonly zone?: string | undefined;
}

export type RingCreateOrJoinOptions = Pick<FormClusterOptions, 'how' | 'own'>;

/**
 * Returns how the node creates or joins a ring, or `undefined` for a standalone node or a member listed in `--peers`.
 * Throws a `SettingsError` if the settings conflict.
 */
export function ringCreateOrJoinOptionsOf(settings: RelatedSettings): RingCreateOrJoinOptions | undefined {
  const { node, members, mayFound = false, expect, join, standby = false, dc, rack, hostLabel, weight } = settings;
  const given = Object.entries({ node, dc, rack, hostLabel, weight }).filter(([, value]) => value !== undefined);
  if (settings.zone !== undefined && rack !== undefined) return refuse('--zone sets the rack: remove it, or --rack');
  if (settings.joinsUnlisted === true && (members === undefined || node === undefined))
    return refuse('--join-unlisted requires --peers and --node');
  if (expect === undefined && join === undefined && !standby) {
    const isUnlisted = settings.joinsUnlisted === true && members?.every((one) => one.node !== node) === true;
    const [first, ...others] = isUnlisted ? members.map(addressText) : [];
    if (first !== undefined) return { how: { join: first, others }, own: Object.fromEntries(given) };
    const listed = members?.find((one) => one.node === node);
    if (listed !== undefined) return requireSameAttributes(listed, settings);
    if ([dc, rack, hostLabel, weight].every((value) => value === undefined)) return undefined;
    return refuse(
      '--dc, --rack, --host-label and --weight require --expect, --join or --standby, or a matching entry for this node in --peers',
    );
  }
  if (settings.buckets !== undefined) return refuse('--bucket requires --peers, and must be the same on every node');
  if (settings.partitions !== undefined)
    return refuse('--partitions requires --peers, and must be the same on every node');
  if (members !== undefined) return refuse('--peers cannot be combined with --expect, --join or --standby');
  const own = Object.fromEntries(given);
  if (standby) {
    if (mayFound || expect !== undefined || join !== undefined)
      return refuse('--standby cannot be combined with --bootstrap, --expect or --join');
    return { how: { standby }, own };
  }
  if (join !== undefined) {
    if (mayFound || expect !== undefined)
      return refuse('--join cannot be combined with --bootstrap or --expect, which create a new ring');
    return { how: { join }, own };
  }
  if (!mayFound || expect === undefined)
    return refuse('--expect requires --bootstrap: one node creates the ring, and the others use --join');
  const { sharded, unsharded, replicas } = settings;
  return {
    how: { expect, ...(sharded && { sharded }), ...(unsharded && { unsharded }), ...(replicas && { replicas }) },
    own,
  };
}

/** A listed member may repeat its attributes as settings, so that it can share them with unlisted nodes. */
function requireSameAttributes(listed: PeerListEntry, settings: RingFormationSettings): undefined {
  for (const key of ['dc', 'rack', 'hostLabel', 'weight'] as const) {
    const value = settings[key];
    if (value === undefined || value === listed[key]) continue;
    const [flag, attribute] = key === 'hostLabel' ? ['host-label', 'host'] : [key, key];
    refuse(
      `--${flag} is ${value}, but the entry of ${listed.node} in --peers implies /${attribute}=${listed[key]}: for a new ring, set /${attribute}=${value} in that entry on all nodes; otherwise correct --${flag}`,
    );
  }
}

function refuse(why: string): never {
  throw new SettingsError([why]);
}
