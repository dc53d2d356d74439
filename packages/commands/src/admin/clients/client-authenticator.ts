/**
 * Tracks the user of each connection: handles logins, applies user changes to open connections, and records failures.
 *
 * 1. `Session.needsAclCheck` is false if and only if the user has all permissions. Commands test only this flag to skip
 *    checks.
 * 2. A connection keeps its user until it logs in again or is reset. The connection is closed if the user is
 *    deleted, or loses a channel to which the connection is subscribed.
 * 3. An unauthenticated connection is closed after `LOGIN_TIMEOUT_MS`.
 * 4. A connection in protected mode never gains a user that needs no password, however that user lost its password.
 */
import { escapeByteString } from '@torc/base/bytes';
import type { Clock, Timer } from '@torc/base/ports/clock';
import { TOPIC_KINDS } from '@torc/wire/peer/pubsub-messages';
import { AclLog, type DenialReason } from '../../acl/acl-log.ts';
import { LoginDelays } from '../../acl/login-delays.ts';
import type { AclUserWithRights } from '../../acl/rights.ts';
import { UnconfirmedUsersChange, type UserStore } from '../../acl/user-store.ts';
import { DEFAULT_USER } from '../../acl/user.ts';
import type { Session } from '../../session.ts';
import { clientListLine, type ClientRegistry } from './client-info.ts';

/** Limits on time and input before a connection authenticates. Published in `docs/reference/limits.md`. */
const LOGIN_TIMEOUT_MS = 10_000;
export const MAX_BYTES_BEFORE_LOGIN: number = 16 * 1024;

/** Logged in place of an unknown user name, because people sometimes type their password as the name. */
const UNKNOWN_USER = '(unknown)';

/** Audit events for the node's log. Names are escaped, and no field contains a password or a key. */
export interface AuditLog {
  denied(fields: { user: string; client: string; reason: DenialReason; command: string }): void;
  changed(fields: { user: string; client: string; command: string; users: string }): void;
}

export class ClientAuthenticator<Store extends UserStore = UserStore> {
  readonly users: Store;
  readonly log: AclLog = new AclLog();
  /** Called with the client's IP address after each successful AUTH or HELLO AUTH. */
  onAuthenticated: (address: string) => void = () => {};
  /** The open client connections. The server sets this after construction. */
  clients: ClientRegistry = { client: () => undefined, kill: () => {} };
  readonly #clock: Clock;
  readonly #audit: AuditLog | undefined;
  readonly #delays = new LoginDelays();
  readonly #sessions = new Set<Session>();
  readonly #deadlines = new Map<Session, Timer>();
  /**
   * Sessions that are running a command that changes ACL users. Such a session receives its reply even if the command
   * deletes its own user.
   */
  readonly #changing = new Set<Session>();

  constructor(users: Store, clock: Clock, audit?: AuditLog) {
    this.users = users;
    this.#clock = clock;
    this.#audit = audit;
    users.watch(() => {
      for (const session of this.#sessions) this.#recheck(session);
    });
  }

  /** Initializes a new or RESET connection: as `default` if that user needs no password, otherwise unauthenticated. */
  begin(session: Session): void {
    this.#sessions.add(session);
    this.#logOut(session);
    if (session.account !== undefined || this.#deadlines.has(session)) return;
    this.#deadlines.set(
      session,
      this.#clock.setTimer(LOGIN_TIMEOUT_MS, () => this.clients.kill(session.id)),
    );
  }

  end(session: Session): void {
    this.#sessions.delete(session);
    this.#cancelDeadline(session);
  }

  /**
   * Authenticates the connection as the user `name`. If the password is wrong or protected mode forbids that user,
   * returns `false`, and the connection keeps its current user.
   */
  logIn(session: Session, name: string, password: Uint8Array): boolean {
    const account = this.users.authenticate(name, password);
    if (account === undefined || this.isProtectedFrom(session, name)) return false;
    this.#setAccount(session, account);
    this.onAuthenticated(ipOf(session.address()));
    return true;
  }

  /** Whether protected mode keeps the connection from acting as this user, because the user needs no password. */
  isProtectedFrom(session: Session, name: string): boolean {
    return session.isProtected && this.#needsNoPassword(name);
  }

  /**
   * Checks a password, and returns `undefined` if it is correct. Otherwise records the failed login, and returns a
   * promise that resolves after the delay imposed on failed logins. The error reply may be sent then.
   */
  failedLoginDelay(session: Session, name: string, password: Uint8Array): Promise<void> | undefined {
    if (this.users.authenticate(name, password) !== undefined) return undefined;
    this.#record(session, this.users.find(name)?.name ?? UNKNOWN_USER, 'auth', 'AUTH', 'auth');
    const delayMs = this.#delays.recordFailure(ipOf(session.address()), this.#clock.monotonicMs());
    return new Promise((resolve) => void this.#clock.setTimer(delayMs, resolve));
  }

  denied(session: Session, reason: DenialReason, object: string, command: string): void {
    this.#record(session, userNameOf(session), reason, object, command);
  }

  /**
   * Runs `change`, which modifies ACL users on behalf of `session`, and records it in the audit log. `change` resolves
   * with the names of the affected users. Returns their number.
   */
  async change(session: Session, command: string, change: () => Promise<readonly string[]>): Promise<number> {
    const by = { user: escapeByteString(userNameOf(session)), client: session.address(), command };
    this.#changing.add(session);
    const audit = (names: readonly string[]): void => {
      if (names.length > 0) this.#audit?.changed({ ...by, users: formatUserNamesForLog(names) });
    };
    try {
      const names = await change();
      audit(names);
      return names.length;
    } catch (error) {
      if (error instanceof UnconfirmedUsersChange) audit(error.names);
      throw error;
    } finally {
      this.#changing.delete(session);
    }
  }

  /** The age of an ACL LOG entry in seconds. */
  ageOf(atMs: number): number {
    return Math.round(this.#clock.monotonicMs() - atMs) / 1000;
  }

  #record(session: Session, username: string, reason: DenialReason, object: string, command: string): void {
    const facts = this.clients.client(session.id);
    const context = session.isScript ? 'lua' : session.transaction?.isOpen === true ? 'multi' : 'toplevel';
    const clientInfo = facts === undefined ? '' : clientListLine(facts);
    this.log.add({ reason, context, object, username, clientInfo }, this.#clock.monotonicMs());
    this.#audit?.denied({ user: escapeByteString(username), client: facts?.address ?? '', reason, command });
  }

  #recheck(session: Session): void {
    const { account } = session;
    if (account === undefined) return this.#logOut(session);
    if (this.users.find(account.name) === account) {
      this.#setAccount(session, account);
      if (!mayKeepSubscriptions(session, account)) this.clients.kill(session.id);
      return;
    }
    this.#setAccount(session, undefined);
    if (!this.#changing.has(session)) this.clients.kill(session.id);
  }

  #logOut(session: Session): void {
    const isOpen = this.#needsNoPassword(DEFAULT_USER);
    this.#setAccount(session, isOpen && !session.isProtected ? this.users.default : undefined);
    session.isDenied = isOpen && session.isProtected;
  }

  #needsNoPassword(name: string): boolean {
    const user = this.users.find(name)?.user;
    return user !== undefined && user.isOn && user.isNopass;
  }

  #setAccount(session: Session, account: AclUserWithRights | undefined): void {
    session.account = account;
    session.isDenied = false;
    session.needsAclCheck = account?.rights.isUnlimited !== true;
    if (account !== undefined) this.#cancelDeadline(session);
  }

  #cancelDeadline(session: Session): void {
    this.#deadlines.get(session)?.cancel();
    this.#deadlines.delete(session);
  }
}

function mayKeepSubscriptions({ subscriber }: Session, { rights }: AclUserWithRights): boolean {
  if (subscriber === undefined || rights.isUnlimited) return true;
  return TOPIC_KINDS.every((kind) =>
    [...subscriber.topics[kind]].every((name) => rights.hasChannel({ name, isPattern: kind === 'pattern' })),
  );
}

/** A connection that has not authenticated shows as `default`, as in Redis. */
function userNameOf({ account }: Session): string {
  return account?.name ?? DEFAULT_USER;
}

/** Formats the first few names for a log line. */
export function formatUserNamesForLog(names: readonly string[]): string {
  const first = names.slice(0, 16).map(escapeByteString).join(' ');
  return names.length > 16 ? `${first} and ${names.length - 16} more` : first;
}

function ipOf(address: string): string {
  return address.slice(0, address.lastIndexOf(':')).replaceAll(/^\[|\]$/g, '');
}
