/** A ring as the autoscaler sees and changes it. */
import type { Observation } from '@torc/cluster/autoscale/decide';

export interface Sight {
  readonly observation: Observation;
  /** Every member has answered, and has the topology that this one has. So a node that is no member here is none anywhere. */
  readonly isUnanimous: boolean;
}

export interface ScaledRing {
  readonly self: string;
  readonly members: readonly string[];
  /** The member that the topology names as the autoscaler. */
  readonly named: string | undefined;
  /** Whether that member answers, and has a policy. */
  canRun(member: string): Promise<boolean>;
  /** Names this member, if the topology still names `before`. Gives the reason if it does not. */
  claim(before: string | undefined): Promise<string | undefined>;
  look(): Promise<Sight>;
  /** Gives the reason unless a plan shows that the others have room, and that every partition has its copies before and after. */
  planRemoval(member: string): Promise<string | undefined>;
  /** Settles when the removal has begun, or with the reason why not. */
  remove(member: string): Promise<string | undefined>;
}
