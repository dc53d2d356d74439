/**
 * Carries the ACL rules of a script's caller to the leader that runs the script. The rules themselves are sent, as JSON
 * and without passwords, because the leader may not know the user yet, and an embedded node knows no users at all.
 */
import type { CommandCatalog } from '../acl/command-catalog.ts';
import { type AclUserWithRights, CompiledAclRights } from '../acl/rights.ts';
import { type KeyPattern, NEW_USER_DEFAULTS, type Selector } from '../acl/user.ts';
import { isListOf, isText, parseJson } from '@torc/node/documents/json-checks';

/** The number of callers whose compiled rules a leader keeps. */
const MAX_ACCOUNTS = 256;

export class CallerAclCodec {
  readonly #catalog: () => CommandCatalog;
  readonly #texts = new WeakMap<CompiledAclRights, string>();
  readonly #accounts = new Map<string, AclUserWithRights>();

  constructor(catalog: () => CommandCatalog) {
    this.#catalog = catalog;
  }

  encode({ name, rights, user }: AclUserWithRights): string {
    return this.#texts.getOrInsertComputed(rights, () => JSON.stringify([name, user.root, ...user.selectors]));
  }

  /** Returns an account without any permissions if the text is malformed. */
  decode(text: string): AclUserWithRights {
    const known = this.#accounts.get(text);
    if (known !== undefined) return known;
    const parsed = parseJson(text);
    const [name, ...rules] = Array.isArray(parsed) ? (parsed as unknown[]) : [];
    const [root = NEW_USER_DEFAULTS.root, ...selectors] = isListOf(rules, isSelector) ? rules : [];
    const user = { ...NEW_USER_DEFAULTS, root, selectors };
    const account = { name: isText(name) ? name : '', user, rights: new CompiledAclRights(user, this.#catalog()) };
    if (this.#accounts.size >= MAX_ACCOUNTS) this.#accounts.clear();
    this.#accounts.set(text, account);
    return account;
  }
}

function isSelector(value: unknown): value is Selector {
  const { keys, channels, commands, databases = [] } = Object(value) as Record<string, unknown>;
  const areNumbers = isListOf(databases, (one) => typeof one === 'number');
  return isListOf(keys, isKeyPattern) && isListOf(channels, isText) && isListOf(commands, isText) && areNumbers;
}

function isKeyPattern(value: unknown): value is KeyPattern {
  const { pattern, access } = Object(value) as Record<string, unknown>;
  return isText(pattern) && typeof access === 'number';
}
