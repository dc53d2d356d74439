/** The interface through which commands read and change the ACL users, and the errors of a rejected change. */
import type { CommandCatalog } from './command-catalog.ts';
import type { AclUserWithRights } from './rights.ts';

/**
 * An `AclUserWithRights` remains the same object while its user exists. A change resolves with the names of the
 * affected users once it is durable. If it rejects with a `RuleError`, `UsersError` or `DiskError`, nothing has
 * changed. After an `UnconfirmedUsersChange`, the change is in effect.
 */
export interface UserStore {
  readonly catalog: CommandCatalog;
  readonly aclFile: string | undefined;
  readonly default: AclUserWithRights;
  /** All accounts, sorted by user name. */
  readonly accounts: readonly AclUserWithRights[];
  /** Whether `default` is the only user, and needs no password. */
  readonly isUnused: boolean;
  /** The lines of ACL LIST. */
  readonly lines: readonly string[];
  /** Calls `watcher` after every change, whether it was made on this node or on a peer. */
  watch(watcher: () => void): void;
  find(name: string): AclUserWithRights | undefined;
  /** Returns the account if the password is correct. An unknown name takes the same time as a wrong password. */
  authenticate(name: string, password: Uint8Array): AclUserWithRights | undefined;
  setUser(name: string, rules: readonly string[]): Promise<readonly string[]>;
  deleteUsers(names: readonly string[]): Promise<readonly string[]>;
  /** Replaces the users with those in the ACL file. */
  load(): Promise<readonly string[]>;
  /** Writes the users into the ACL file. */
  save(): Promise<void>;
}

/** An error for an invalid ACL file or a rejected change to the ACL users. Its message suggests a fix. */
export class UsersError extends Error {
  override readonly name = 'UsersError';
}

/** The change is in effect and durable on this node, but a majority of the ring has not confirmed it. */
export class UnconfirmedUsersChange extends Error {
  override readonly name = 'UnconfirmedUsersChange';
  /** The affected users. */
  readonly names: readonly string[];

  constructor(names: readonly string[]) {
    super(
      'the change of users is in effect on this node, but a majority of the nodes has not confirmed it, so it may be lost: repeat it when they are back',
    );
    this.names = names;
  }
}

export class RuleError extends Error {
  override readonly name = 'RuleError';
  /** The rejected word. It may contain a password. */
  readonly rule: string;

  constructor(rule: string, message: string) {
    super(message);
    this.rule = rule;
  }
}

export const UNMATCHED_PARENTHESIS_ERROR = 'Unmatched parenthesis in acl selector';
