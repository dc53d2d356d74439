/**
 * This node's ACL users: held in memory, persisted in the data directory, and merged with those of peers in a ring.
 *
 * 1. Checks are local, so an isolated node can still verify passwords.
 * 2. Changes run one at a time. A local change is durable before it takes effect and before it is sent to peers.
 * 3. A peer's change takes effect immediately, even on a full disk: revoking a password must not wait for free space.
 * 4. An `AclUserWithRights` remains the same object while its user exists, so connections see every change.
 * 5. An ACL file that would lock out all users is rejected, so an accidentally empty file cannot disable the ring.
 */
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
import { type UserStore, RuleError, UsersError } from '@torc/commands/acl/user-store';
import type { SharedDocumentExchange } from '@torc/node/membership/shared-document-exchange';
import { parseAclFile, readAclFile, writeAclFile } from './acl-file.ts';
import { acceptsPassword } from './passwords.ts';
import { applyRules } from './rules.ts';
import {
  aclSettingsDigestsOf,
  configuredUsersOf,
  importConfiguredUsers,
  localUsersOf,
  withholdConfiguredUsers,
  EMPTY_STORED_USERS,
  type AclFileUsersAndRequirepass,
} from './settings-import.ts';
import {
  serializeUsersDocument,
  mergeUsers,
  nextUserChangeTimestamp,
  parseUsersDocument,
  type UsersDocument,
  withUserChanges,
} from './users-document.ts';
import type { AclSettingsDigests, StoredUsers } from './users-file.ts';

/**
 * Maximum size of the serialized users, including tombstones of deleted users. Published in `docs/reference/limits.md`.
 */
const MAX_DOCUMENT_BYTES = 4 * 1024 * 1024;
const MAX_USER_BYTES = 64 * 1024;

/** The commands with which a user can repair the ACL configuration without restarting the node. */
const ADMINISTRATOR_COMMANDS: readonly string[] = ['acl|setuser', 'acl|load'];

export interface UsersDeps {
  readonly catalog: CommandCatalog;
  readonly wallMs: () => number;
  /** The users read from the data directory. */
  readonly stored?: StoredUsers | undefined;
  /** Persists the users, and resolves when they are durable. If omitted, they are kept only in memory. */
  readonly write?: (stored: StoredUsers) => Promise<void>;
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

/**
 * A callback for changes to ACL users. It receives the names of the users whose rules have changed, and whether the
 * change was made on this node or on a peer.
 */
type Watcher = (names: readonly string[], cause: 'here' | 'peer') => void;

type Exchange = Pick<SharedDocumentExchange, 'caughtUp' | 'spread'>;

export class Users implements UserStore {
  readonly #deps: UsersDeps;
  readonly #accounts = new Map<string, AclUserWithRights>();
  readonly #watchers: Watcher[] = [];
  /** The users in the node's settings at startup. */
  readonly #configured: UsersDocument;
  /** The entries from which the accounts were built: the stored ones, and those that apply only on this node. */
  #effective: UsersDocument = new Map();
  #exchange: Exchange | undefined;
  #stored: StoredUsers = EMPTY_STORED_USERS;
  #durable: StoredUsers;
  #bytes: Uint8Array = bytesOf(EMPTY_STORED_USERS.document);
  #lastOperation: Promise<unknown> = Promise.resolve();

  /**
   * Combines the stored users with those configured in the node's settings, without writing to disk. Throws a
   * `UsersError` for an invalid ACL file.
   */
  constructor(deps: UsersDeps) {
    this.#deps = deps;
    const settings = this.#settings();
    this.#configured = configuredUsersOf(settings);
    this.#setAccount(DEFAULT_USER, INITIAL_DEFAULT_USER);
    this.#durable = deps.stored ?? EMPTY_STORED_USERS;
    this.#updateAccounts(this.#durable);
    const now = { defaultUser: this.default.user, wallMs: deps.wallMs() };
    const hadLogin = this.#durable.document.size > 0 && this.#hasLogin;
    const withholds = deps.isNewMember === true && this.#durable.document.size === 0;
    this.#updateAccounts(
      withholds ? withholdConfiguredUsers(this.#stored, settings) : importConfiguredUsers(this.#stored, settings, now),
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

  /** The lines of ACL LIST. */
  get lines(): readonly string[] {
    return this.accounts.map(({ name, user }) => `user ${name} ${userRules(user)}`);
  }

  /** The lines of ACL LIST on the other members, which lack the users that apply only on this node. */
  get sharedLines(): readonly string[] {
    const { catalog, wallMs } = this.#deps;
    return new Users({ catalog, wallMs, stored: { ...EMPTY_STORED_USERS, document: this.#stored.document } }).lines;
  }

  /** The ACL users, serialized for sending to peers. The same array is returned until the users change. */
  get bytes(): Uint8Array {
    return this.#bytes;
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
    return this.#merge(this.#configured, 'here');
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

  /** Writes the current ACL users to disk, and resolves when they are durable. */
  persist(): Promise<void> {
    return this.#runExclusive(() => this.#write(this.#stored));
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
    return this.#runExclusive(async () => {
      await writeAclFile(this.#requireFile(), this.lines);
      const file = new Map(this.accounts.map(({ name, user }) => [name, user]));
      const { imported } = this.#stored;
      this.#stored = { ...this.#stored, imported: aclSettingsDigestsOf({ file, requirepass: undefined }, imported) };
      await this.#write(this.#stored);
    });
  }

  /**
   * Merges the serialized ACL users received from a peer into this node's users. Resolves when the result is durable.
   * Rejects with a `CodecError` or a `DiskError`.
   */
  async merge(bytes: Uint8Array): Promise<void> {
    await this.#merge(parseUsersDocument(Buffer.from(bytes).toString('latin1')), 'peer');
  }

  /** Resolves when no write is in progress. */
  async idle(): Promise<void> {
    await this.#lastOperation;
  }

  get #hasLogin(): boolean {
    return this.accounts.some(({ user }) => canLogIn(user));
  }

  #isAdministrator(user: User): boolean {
    const rights = new CompiledAclRights(user, this.#deps.catalog);
    return canLogIn(user) && ADMINISTRATOR_COMMANDS.some((command) => rights.allows(command));
  }

  #merge(other: UsersDocument, cause: Parameters<Watcher>[1]): Promise<void> {
    return this.#runExclusive(() => {
      const document = mergeUsers(this.#stored.document, other);
      if (document !== this.#stored.document)
        this.#notifyWatchers(this.#updateAccounts(this.#withDocument(document)), cause);
      return this.#write(this.#stored);
    });
  }

  /** Replaces the stored document. The withholding ends for good once no user applies only on this node. */
  #withDocument(document: UsersDocument): StoredUsers {
    const stored = { ...this.#stored, document };
    return { ...stored, isWithheld: localUsersOf(stored, this.#configured).size > 0 };
  }

  async #change(
    plan: () => { readonly edits: Edits; readonly imported?: AclSettingsDigests },
  ): Promise<readonly string[]> {
    const names = await this.#runExclusive(async () => {
      const { edits, imported = this.#stored.imported } = plan();
      if (edits.size === 0) return [];
      const document = this.#withEdits(edits);
      // An edit of `default` must take effect here too, so it ends the withholding. The other local users are then
      // shared, because they may be the only ones who can log in.
      const stored = edits.has(DEFAULT_USER)
        ? { document: mergeUsers(document, localUsersOf(this.#stored, this.#configured)), imported }
        : { ...this.#withDocument(document), imported };
      await this.#write(stored);
      this.#notifyWatchers(this.#updateAccounts(stored), 'here');
      return [...edits.keys()];
    });
    await this.#exchange?.spread();
    return names;
  }

  /**
   * Returns the stored ACL users with the edits applied. If nodes edit a user concurrently, the edit with the higher
   * timestamp wins. An edit gets a new timestamp even if it changes nothing on this node, so that it overrides earlier
   * edits that this node has not received yet.
   */
  #withEdits(edits: Edits): UsersDocument {
    const { document } = this.#stored;
    const changes = new Map([...edits].map(([name, user]) => [name, user && userRules(user)]));
    for (const [name, rules = ''] of changes) if (name.length + rules.length > MAX_USER_BYTES) throw tooLong();
    const edited = withUserChanges(document, changes, nextUserChangeTimestamp(document, this.#deps.wallMs()));
    if (serializeUsersDocument(edited).length <= Math.max(MAX_DOCUMENT_BYTES, this.#bytes.length)) return edited;
    throw new UsersError(
      `the rules of all users together must not exceed ${MAX_DOCUMENT_BYTES} bytes: delete some users`,
    );
  }

  #notifyWatchers(...change: Parameters<Watcher>): void {
    for (const watcher of this.#watchers) watcher(...change);
  }

  #runExclusive<T>(work: () => Promise<T>): Promise<T> {
    const done = this.#lastOperation.then(work);
    this.#lastOperation = Promise.allSettled([done]);
    return done;
  }

  async #write(stored: StoredUsers): Promise<void> {
    if (stored !== this.#durable) await this.#deps.write?.(stored);
    this.#durable = stored;
  }

  /** Updates the in-memory accounts to match `stored`, and returns the names of the users whose rules changed. */
  #updateAccounts(stored: StoredUsers): string[] {
    const { document } = stored;
    const before = this.#effective;
    const effective = new Map([...document, ...localUsersOf(stored, this.#configured)]);
    const names = new Set([...effective.keys(), ...before.keys()]);
    const changed = [...names].filter((name) => effective.get(name)?.rules !== before.get(name)?.rules);
    for (const name of changed) {
      const rules = effective.get(name)?.rules;
      if (rules === undefined && name !== DEFAULT_USER) this.#accounts.delete(name);
      else this.#setAccount(name, this.#parseRules(rules ?? ''));
    }
    this.#effective = effective;
    if (document !== this.#stored.document) this.#bytes = bytesOf(document);
    this.#stored = stored;
    return changed;
  }

  /**
   * Parses a user's stored rules. Rules that cannot be parsed, because a newer release wrote them, grant no permissions
   * here but stay stored.
   */
  #parseRules(rules: string): User {
    try {
      return applyRules(NEW_USER_DEFAULTS, rules.split(' '), { catalog: this.#deps.catalog, keepsUnknown: true });
    } catch (error) {
      if (!(error instanceof RuleError)) throw error;
      return NEW_USER_DEFAULTS;
    }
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

function bytesOf(document: UsersDocument): Uint8Array {
  return Buffer.from(serializeUsersDocument(document), 'latin1');
}

function tooLong(): UsersError {
  return new UsersError(`the name and rules of a user must not exceed ${MAX_USER_BYTES} bytes`);
}
