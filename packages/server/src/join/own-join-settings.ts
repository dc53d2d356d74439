/** Extracts the settings that a joining node reports to the ring from its options. */
import { eventClassesText } from '@torc/node/pubsub/keyspace-events';
import { formatReplicationFactor, type ReplicationFactor } from '@torc/ring/membership/initial-replicas';
import { hashPassword } from '../acl/passwords.ts';
import type { AutoscaleSettings } from '../autoscale/autoscale-settings.ts';
import { configuredUserLines, type UserSettings } from '../open-users.ts';
import type { NodeRuntimeOptions } from '../runtime.ts';
import { levelsOfFlags } from '../settings/level-flags.ts';
import { digestOf, type JoinSettings } from './setting-differences.ts';

export interface JoinSettingsSource extends UserSettings, NodeRuntimeOptions {
  readonly autoscale?: AutoscaleSettings;
  readonly replicas?: ReplicationFactor | undefined;
  readonly zone?: string | undefined;
  /** The databases that may be sharded when this node is added to a ring. */
  readonly mayShard?: readonly number[];
}

export function joinSettingsOf(options: JoinSettingsSource): JoinSettings {
  const { aclFile, userLines, requirepass, eventClasses = 0 } = options;
  const hasUsers = aclFile !== undefined || (userLines ?? '') !== '';
  const levels = levelsOfFlags(options);
  return {
    maxmemory: options.maxmemoryBytes?.toString(),
    'maxmemory-policy': options.maxmemoryPolicy,
    'notify-keyspace-events': eventClassesText(eventClasses),
    requirepass: requirepass === undefined ? undefined : digestOf(`#${hashPassword(Buffer.from(requirepass))}`),
    users: hasUsers ? digestOf(...configuredUserLines(options)) : undefined,
    autoscale: options.autoscale && 'yes',
    replicas: options.replicas && formatReplicationFactor(options.replicas),
    zone: options.zone,
    'may-shard': options.mayShard?.join() || undefined,
    'read-level': levels.read?.toString(),
    'write-level': levels.write?.toString(),
  };
}
