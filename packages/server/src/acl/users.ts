/**
 * This node's ACL users: held in memory, persisted in the data directory, and merged with those of peers in a ring.
 *
 * 1. Checks are local, so an isolated node can still verify passwords.
 * 2. Changes run one at a time. A local change is durable before it takes effect and before it is sent to peers.
 * 3. A peer's change takes effect immediately, even on a full disk: revoking a password must not wait for free space.
 * 4. An `AclUserWithRights` remains the same object while its user exists, so connections see every change.
 * 5. An ACL file that would lock out all users is rejected, so an accidentally empty file cannot disable the ring.
 * 6. A change takes effect even without a majority, so that a password can be revoked during an outage. It is reported
 *    as done only if a majority has stored it, and no simultaneous edit can replace it unseen.
 */
import { DiskError, fallbackOn } from '@torc/base/errors';
import type { CommandCatalog } from '@torc/commands/acl/command-catalog';
import { type AclUserWithRights, CompiledAclRights } from '@torc/commands/acl/rights';
import {
  canLogIn,
  DEFAULT_USER,
  NEW_USER_DEFAULTS,
  INITIAL_DEFAULT_USER,
  type User,
  userRules,
  withOnlyPassword,
} from '@torc/commands/acl/user';
import { type UserStore, RuleError, UnconfirmedUsersChange, UsersError } from '@torc/commands/acl/user-store';
import { type ChangeSource, type DocumentStorage, SharedDocument } from '@torc/node/documents/shared-document';
import type { SharedDocumentExchange } from '@torc/ring/documents/shared-document-exchange';
import { parseAclFile, readAclFile, writeAclFile } from './acl-file.ts';
import { acceptsPassword, hashPassword } from './passwords.ts';
import { applyRules } from './rules.ts';
import {
  aclSettingsDigestsOf,
  configuredUsersOf,
  importConfiguredUsers,
  localUsersOf,
  withholdConfiguredUsers,
  withUsersDocument,
  EMPTY_STORED_USERS,
  type AclFileUsersAndRequirepass,
} from './settings-import.ts';
import {
  serializeUsersDocument,
  holdsUserClaims,
  mergeUsers,
  nextUserClaims,
  type UserChangeSource,
  type UserClaims,
  type UsersDocument,
  withUserChanges,
  withUserClaims,
} from './users-document.ts';
import { type AclSettingsDigests, type StoredUsers, usersDefinitionOf } from './users-file.ts';

/**
 * Maximum size of the serialized users, including tombstones of deleted users. Published in `docs/reference/limits.md`.
 */
const MAX_DOCUMENT_BYTES = 4 * 1024 * 1024;
const MAX_USER_BYTES = 64 * 1024;

/** How often a change starts again because other members are editing the same user. */
const MAX_ATTEMPTS = 8;

/** The commands with which a user can repair the ACL configuration without restarting the node. */
const ADMINISTRATOR_COMMANDS: readonly string[] = ['acl|setuser', 'acl|load'];

export interface UsersDeps extends DocumentStorage<StoredUsers> {
  readonly catalog: CommandCatalog;
  readonly wallMs: () => number;
  readonly aclFile?: string | undefined;
  /** The lines of an ACL file, used if there is no `aclFile`. */
  readonly userLines?: string | undefined;
  /** The hash of the configured password of `default`. */
  readonly requirepass?: string | undefined;
  /** Whether the node has a new directory, and may be joining a ring whose users it must not change. */
  readonly isNewMember?: boolean;
}

/** Changes to ACL users: maps a user name to its new definition, or to `undefined` to delete the user. */
type Edits = ReadonlyMap<string, User | undefined>;

/** Computes a change from the current users. It may be called several times. */
type Plan = () => { readonly edits: Edits; readonly imported?: AclSettingsDigests };

/**
 * A callback for changes to ACL users. It receives the names of the users whose rules have changed, and whether the
 * change was made on this node or on a peer.
 */
type Watcher = (names: readonly string[], cause: ChangeSource) => void;

/** What a users document demands of a node that wants to be a peer. */
interface PeerAccess {
  readonly isOpen: boolean;
  readonly keys: readonly string[];
}

type Exchange = Pick<SharedDocumentExchange, 'actor' | 'backOff' | 'caughtUp' | 'readMajority' | 'writeMajority'>;

export class Users implements UserStore {
  readonly document: SharedDocument<StoredUsers>;
  readonly #deps: UsersDeps;
  readonly #accounts = new Map<string, AclUserWithRights>();
  readonly #watchers: Watcher[] = [];
  /** The users in the node's settings at startup. */
  readonly #configured: UsersDocument;
  /** The entries from which the accounts were built: the stored ones, and those that apply only on this node. */
  #effective: UsersDocument = new Map();
  readonly #peerAccess = new WeakMap<UsersDocument, PeerAccess>();
  #exchange: Exchange | undefined;
  /** In a ring, changes wait for each other, so that they do not compete for claims. */
  #lastChange: Promise<unknown> = Promise.resolve();

  /**
   * Combines the stored users with those configured in the node's settings, without writing to disk. Throws a
   * `UsersError` for an invalid ACL file, and a `DamageError` or a `DiskError` if the stored users cannot be read.
   */
  constructor(deps: UsersDeps) {
    this.#deps = deps;
    const settings = this.#settings();
    this.#configured = configuredUsersOf(settings);
    this.#setAccount(DEFAULT_USER, INITIAL_DEFAULT_USER);
    this.document = new SharedDocument(usersDefinitionOf(this.#configured), deps);
    this.document.onChange = (previous, cause) => {
      const names = this.#updateAccounts();
      if (this.#stored.document !== previous.document) for (const watcher of this.#watchers) watcher(names, cause);
    };
    this.#updateAccounts();
    const stored = this.#stored;
    const now = { defaultUser: this.default.user, wallMs: deps.wallMs() };
    const hadLogin = stored.document.size > 0 && this.#hasLogin;
    const withholds = deps.isNewMember === true && stored.document.size === 0;
    this.document.replace(
      withholds ? withholdConfiguredUsers(stored, settings) : importConfiguredUsers(stored, settings, now),
    );
    if (hadLogin && !this.#hasLogin && deps.aclFile !== undefined) {
      throw new UsersError(
        `${deps.aclFile} would leave no user who can log in: add one, or start without --aclfile to keep the stored users`,
      );
    }
    if (hadLogin && !this.#hasLogin && deps.userLines !== undefined)
      throw new UsersError('the configured users would leave no user who can log in: add one');
  }

  get catalog(): CommandCatalog {
    return this.#deps.catalog;
  }

  get aclFile(): string | undefined {
    return this.#deps.aclFile;
  }

  get default(): AclUserWithRights {
    return this.#accounts.get(DEFAULT_USER) as AclUserWithRights;
  }

  /** All ACL accounts, sorted by user name. */
  get accounts(): readonly AclUserWithRights[] {
    return [...this.#accounts.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  /** The enabled users that need no password. */
  get passwordlessUsers(): readonly string[] {
    return this.accounts.filter(({ user }) => user.isOn && user.isNopass).map(({ name }) => name);
  }

  get needsPassword(): boolean {
    return this.passwordlessUsers.length === 0;
  }

  /** Whether `default` is the only user, and needs no password. */
  get isUnused(): boolean {
    return this.#accounts.size === 1 && !this.needsPassword;
  }

  /** Whether the ring's users include an administrator who needs no password. Users of this node alone do not count. */
  get isRingOpen(): boolean {
    return this.#peerAccessOf(this.#stored.document).isOpen;
  }

  /**
   * The password hashes of the ring's administrators (`RingPassword`). Those in this node's settings count only until
   * the stored users have a password, because the ring may have revoked them.
   */
  get administratorKeys(): readonly string[] {
    const { isOpen, keys } = this.#peerAccessOf(this.#stored.document);
    return isOpen ? [...new Set([...this.#peerAccessOf(this.#configured).keys, ...keys])] : keys;
  }

  /** The lines of ACL LIST. */
  get lines(): readonly string[] {
    return this.accounts.map(({ name, user }) => `user ${name} ${userRules(user)}`);
  }

  /** The lines of ACL LIST on the other members, which lack the users that apply only on this node. */
  get sharedLines(): readonly string[] {
    const { catalog, wallMs } = this.#deps;
    return new Users({ catalog, wallMs, stored: { ...EMPTY_STORED_USERS, document: this.#stored.document } }).lines;
  }

  /**
   * Starts exchanging ACL users with the other ring members. Resolves once their users have been merged into this
   * node's. Must be called before the node serves clients.
   */
  async join(exchange: Exchange | undefined): Promise<void> {
    this.#exchange = exchange;
    await exchange?.caughtUp();
  }

  /** Adds the configured users to those of a ring that this node is creating. Rejects with a `DiskError`. */
  shareConfigured(): Promise<void> {
    return this.document.add({ ...EMPTY_STORED_USERS, document: this.#configured });
  }

  watch(watcher: Watcher): void {
    this.#watchers.push(watcher);
  }

  find(name: string): AclUserWithRights | undefined {
    return this.#accounts.get(name);
  }

  /** Returns the account if the password is correct. An unknown name takes the same time as a wrong password. */
  authenticate(name: string, password: Uint8Array): AclUserWithRights | undefined {
    const account = this.#accounts.get(name);
    return acceptsPassword(account?.user ?? NEW_USER_DEFAULTS, password) ? account : undefined;
  }

  /**
   * Applies ACL rules to a user. If the returned promise rejects with a `RuleError`, `UsersError` or `DiskError`,
   * nothing has changed. The same holds for `deleteUsers` and `load`.
   */
  async setUser(name: string, rules: readonly string[]): Promise<readonly string[]> {
    const context = { catalog: this.#deps.catalog, keepsUnknown: false };
    if (rules.reduce((sum, { length }) => sum + length + 1, 0) > MAX_USER_BYTES) throw tooLong();
    return this.#change(() => ({
      edits: new Map([[name, applyRules(this.find(name)?.user ?? NEW_USER_DEFAULTS, rules, context)]]),
    }));
  }

  /** Deletes the given users. Resolves with the names of those that existed. */
  async deleteUsers(names: readonly string[]): Promise<readonly string[]> {
    if (names.includes(DEFAULT_USER)) throw new UsersError(`The '${DEFAULT_USER}' user cannot be removed`);
    return this.#change(() => ({
      edits: new Map(names.filter((name) => this.#accounts.has(name)).map((name) => [name, undefined])),
    }));
  }

  /** Replaces the users with those in the ACL file. `default` is unchanged unless the file has a line for it. */
  load(): Promise<readonly string[]> {
    return this.#change(() => {
      const path = this.#requireFile();
      const settings = this.#settings();
      const edits = new Map<string, User | undefined>(this.accounts.map(({ name }) => [name, undefined]));
      edits.delete(DEFAULT_USER);
      for (const [name, user] of settings.file ?? []) {
        const hash = name === DEFAULT_USER ? settings.requirepass : undefined;
        edits.set(name, hash === undefined ? user : withOnlyPassword(user, hash));
      }
      const users = new Map([[DEFAULT_USER, this.default.user], ...edits]);
      if (![...users.values()].some((user) => user !== undefined && this.#isAdministrator(user))) {
        throw new UsersError(
          `${path} would leave no administrator: it needs a user who can log in and run ACL LOAD or ACL SETUSER. The users are unchanged`,
        );
      }
      return { edits, imported: aclSettingsDigestsOf(settings, this.#stored.imported) };
    });
  }

  /** Writes the users into this node's ACL file. */
  save(): Promise<void> {
    return this.document.commit(async (stored) => {
      await writeAclFile(this.#requireFile(), this.lines);
      const file = new Map(this.accounts.map(({ name, user }) => [name, user]));
      const imported = aclSettingsDigestsOf({ file, requirepass: undefined }, stored.imported);
      // The ACL file has changed, so the digests must stay in effect even if they cannot be saved now.
      this.document.replace({ ...stored, imported });
      return this.#stored;
    });
  }

  get #stored(): StoredUsers {
    return this.document.value;
  }

  get #hasLogin(): boolean {
    return this.accounts.some(({ user }) => canLogIn(user));
  }

  #isAdministrator(user: User): boolean {
    const rights = new CompiledAclRights(user, this.#deps.catalog);
    return canLogIn(user) && ADMINISTRATOR_COMMANDS.some((command) => rights.allows(command));
  }

  #peerAccessOf(document: UsersDocument): PeerAccess {
    const known = this.#peerAccess.get(document);
    if (known !== undefined) return known;
    const rules = [...document.values()].flatMap((entry) => entry.rules ?? []).sort();
    const users = rules.map((text) => this.#parseRules(text));
    if (!document.has(DEFAULT_USER)) users.push(INITIAL_DEFAULT_USER);
    const administrators = users.filter((user) => this.#isAdministrator(user));
    // Without an administrator, only the settings change the users, so a peer proves that it has the same ones.
    const keys =
      administrators.length === 0
        ? [hashPassword(Buffer.from(rules.join('\n'), 'latin1'))]
        : administrators.flatMap(({ hashes }) => hashes);
    const access = { isOpen: administrators.some(({ isNopass }) => isNopass), keys };
    this.#peerAccess.set(document, access);
    return access;
  }

  #change(plan: Plan): Promise<readonly string[]> {
    const exchange = this.#exchange;
    if (exchange === undefined) return this.#apply(plan, 'settings').then((edits) => [...(edits?.keys() ?? [])]);
    const done = this.#lastChange.then(() => this.#changeInRing(plan, exchange));
    this.#lastChange = Promise.allSettled([done]);
    return done;
  }

  async #changeInRing(plan: Plan, exchange: Exchange): Promise<readonly string[]> {
    let applied: Edits | undefined;
    // Rules such as `<password` cannot be applied twice, so a repeated change keeps a result that is still in effect.
    const planOnce: Plan = () => (applied !== undefined && this.#isInEffect(applied) ? { edits: applied } : plan());
    try {
      for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt += 1) {
        const claims = await this.#claim(planOnce, exchange);
        if (claims === undefined) break;
        const edits = await this.#apply(planOnce, claims);
        if (edits !== undefined) {
          applied = edits;
          if (!(await exchange.writeMajority())) break;
          if (holdsUserClaims(this.#stored.document, claims)) return [...edits.keys()];
        }
        await exchange.backOff(attempt);
      }
      if (applied === undefined) {
        applied = await this.#apply(plan, 'minority');
        await exchange.writeMajority();
      }
    } catch (error) {
      const isRefusal = error instanceof RuleError || error instanceof UsersError || error instanceof DiskError;
      if (applied === undefined || !isRefusal) throw error;
    }
    throw new UnconfirmedUsersChange([...(applied?.keys() ?? [])]);
  }

  /** Claims timestamps for the edits. A deletion wins without one. Resolves with `undefined` without a majority. */
  async #claim(plan: Plan, exchange: Exchange): Promise<UserClaims | undefined> {
    if (!(await exchange.readMajority())) return undefined;
    let claims: UserClaims = new Map();
    await this.document.commit((stored) => {
      const { edits } = plan();
      const names = [...edits].flatMap(([name, user]) => (user === undefined ? [] : [name]));
      if (names.length === 0) return undefined;
      claims = nextUserClaims(stored.document, names, exchange.actor);
      const document = withUserClaims(stored.document, claims);
      // An edit that is too large must leave no claim.
      this.#withEdits(document, edits, claims);
      return { ...stored, document };
    });
    return claims.size === 0 || (await exchange.readMajority()) ? claims : undefined;
  }

  /** Stores the planned edits on this node. Resolves with `undefined` instead if `source` has lost a claim. */
  async #apply(plan: Plan, source: UserChangeSource): Promise<Edits | undefined> {
    let applied: Edits | undefined;
    await this.document.commit((stored) => {
      if (typeof source !== 'string' && !holdsUserClaims(stored.document, source)) return undefined;
      const { edits, imported = stored.imported } = plan();
      applied = edits;
      if (edits.size === 0) return undefined;
      const document = this.#withEdits(stored.document, edits, source);
      // An edit of `default` must take effect here too, so it ends the withholding. The other local users are then
      // shared, because they may be the only ones who can log in.
      return edits.has(DEFAULT_USER)
        ? { document: mergeUsers(document, localUsersOf(stored, this.#configured)), imported }
        : { ...withUsersDocument(stored, document, this.#configured), imported };
    });
    return applied;
  }

  #isInEffect(edits: Edits): boolean {
    return [...edits].every(([name, user]) => this.#stored.document.get(name)?.rules === (user && userRules(user)));
  }

  /**
   * Returns the document with the edits applied. An edit gets a new timestamp even if it changes nothing on
   * this node, so that repeating it with a majority overrides the edits of a minority.
   */
  #withEdits(document: UsersDocument, edits: Edits, source: UserChangeSource): UsersDocument {
    const changes = new Map([...edits].map(([name, user]) => [name, user && userRules(user)]));
    for (const [name, rules = ''] of changes) if (name.length + rules.length > MAX_USER_BYTES) throw tooLong();
    const edited = withUserChanges(document, changes, source, this.#deps.wallMs());
    if (serializeUsersDocument(edited).length <= Math.max(MAX_DOCUMENT_BYTES, this.document.bytes.length))
      return edited;
    throw new UsersError(
      `the rules of all users together must not exceed ${MAX_DOCUMENT_BYTES} bytes: delete some users`,
    );
  }

  /** Updates the accounts to match the document, and returns the names of the users whose rules changed. */
  #updateAccounts(): string[] {
    const stored = this.#stored;
    const before = this.#effective;
    const effective = new Map([...stored.document, ...localUsersOf(stored, this.#configured)]);
    const names = new Set([...effective.keys(), ...before.keys()]);
    const changed = [...names].filter((name) => effective.get(name)?.rules !== before.get(name)?.rules);
    for (const name of changed) {
      const rules = effective.get(name)?.rules;
      if (rules === undefined && name !== DEFAULT_USER) this.#accounts.delete(name);
      else this.#setAccount(name, this.#parseRules(rules ?? ''));
    }
    this.#effective = effective;
    return changed;
  }

  /**
   * Parses a user's stored rules. Rules that cannot be parsed, because a newer release wrote them, grant no permissions
   * here but stay stored.
   */
  #parseRules(rules: string): User {
    return fallbackOn([RuleError], NEW_USER_DEFAULTS, () =>
      applyRules(NEW_USER_DEFAULTS, rules.split(' '), { catalog: this.#deps.catalog, keepsUnknown: true }),
    );
  }

  #setAccount(name: string, user: User): void {
    const account = { name, user, rights: new CompiledAclRights(user, this.#deps.catalog) };
    this.#accounts.set(name, Object.assign(this.#accounts.get(name) ?? account, account));
  }

  #settings(): AclFileUsersAndRequirepass {
    const { aclFile, userLines, catalog, requirepass } = this.#deps;
    if (aclFile !== undefined) return { file: readAclFile(aclFile, catalog), requirepass };
    const file = userLines === undefined ? undefined : parseAclFile(Buffer.from(userLines), 'users', catalog);
    return { file, requirepass };
  }

  #requireFile(): string {
    if (this.aclFile !== undefined) return this.aclFile;
    throw new UsersError(
      'This Redis instance is not configured to use an ACL file. Start the node with --aclfile; users are stored in the data directory even without one',
    );
  }
}

function tooLong(): UsersError {
  return new UsersError(`the name and rules of a user must not exceed ${MAX_USER_BYTES} bytes`);
}
