/**
 * Sets a session's user from the `Authorization` header of each request: `Basic` (RFC 7617), or `Bearer` with a
 * password or `user:password`. Unlike a RESP connection, an HTTP connection loses its user when the password changes.
 */
import { timingSafeEqual } from 'node:crypto';
import { PROTECTED_MODE_PROBLEM } from '@torc/commands/acl/access-check';
import { DEFAULT_USER, type User } from '@torc/commands/acl/user';
import type { Session } from '@torc/commands/session';
import type { ClientAuthenticator } from '@torc/commands/admin/clients/client-authenticator';
import { HttpError } from './http-error.ts';

const AUTHORIZATION = /^(basic|bearer)(?: +(.*))?$/i;

export class HttpSessionAuthenticator {
  readonly #access: ClientAuthenticator;
  readonly #session: Session;
  /**
   * The last accepted header, so that its password is not hashed again. It is valid while the session has this `User`
   * object, which any change of the user's rules replaces.
   */
  #accepted: { readonly header: Buffer; readonly name: string; readonly user: User | undefined } | undefined;

  constructor(access: ClientAuthenticator, session: Session) {
    this.#access = access;
    this.#session = session;
  }

  /**
   * Without a header, or with wrong credentials, the session becomes as new. Wrong credentials are recorded, and the
   * result is then a promise that resolves when the refusal may be sent. Throws an `HttpError` if protected mode
   * forbids the user.
   */
  apply(authorization: string | undefined): Promise<void> | undefined {
    const [access, session] = [this.#access, this.#session];
    if (authorization === undefined) {
      access.begin(session);
      this.#checkProtectedMode(DEFAULT_USER);
      return undefined;
    }
    const header = Buffer.from(authorization, 'latin1');
    if (this.#isAccepted(header)) return undefined;
    const { name, password } = credentialsOf(authorization, access.users);
    if (!access.logIn(session, name, password)) {
      access.begin(session);
      this.#checkProtectedMode(name);
      return access.failedLoginDelay(session, name, password) ?? Promise.resolve();
    }
    this.#accepted = { header, name, user: session.account?.user };
    return undefined;
  }

  /** Whether a header that `apply` has accepted would still be accepted. Nothing is changed or recorded. */
  stillAccepts(authorization: string | undefined): boolean {
    const { users } = this.#access;
    if (authorization === undefined) {
      const { isOn, isNopass } = users.default.user;
      return isOn && isNopass && !this.#access.isProtectedFrom(this.#session, DEFAULT_USER);
    }
    const { name, password } = credentialsOf(authorization, users);
    // A user who was created meanwhile can take over an encoded name.
    if (name !== (this.#accepted?.name ?? name)) return false;
    return users.authenticate(name, password) !== undefined && !this.#access.isProtectedFrom(this.#session, name);
  }

  #checkProtectedMode(name: string): void {
    if (this.#access.isProtectedFrom(this.#session, name)) throw new HttpError('DENIED', PROTECTED_MODE_PROBLEM);
  }

  #isAccepted(header: Buffer): boolean {
    const accepted = this.#accepted;
    if (accepted === undefined || accepted.user !== this.#session.account?.user) return false;
    return header.length === accepted.header.length && timingSafeEqual(header, accepted.header);
  }
}

/**
 * The name has one character per byte, as the names of all users do. The first colon ends it, so a name that contains
 * one is sent with `%3A` for `:` and `%25` for `%`. A user whose name is the undecoded text takes precedence.
 */
function credentialsOf(
  authorization: string,
  users: ClientAuthenticator['users'],
): { readonly name: string; readonly password: Uint8Array } {
  const [, scheme, token = ''] = AUTHORIZATION.exec(authorization) ?? [];
  if (scheme === undefined) throw new HttpError('NOAUTH', 'the Authorization header must begin with Basic or Bearer');
  const bytes = Buffer.from(token, scheme.toLowerCase() === 'basic' ? 'base64' : 'latin1');
  const colon = bytes.indexOf(':');
  const sent = colon > 0 ? bytes.toString('latin1', 0, colon) : DEFAULT_USER;
  const isEncoded = /%3A/i.test(sent) && users.find(sent) === undefined;
  const name = isEncoded ? sent.replaceAll(/%3A|%25/gi, decodeURIComponent) : sent;
  return { name, password: bytes.subarray(colon + 1) };
}
