/**
 * Enforces unique fields within a transaction (`docs/internals/view-indexes.md`). A claim is a string key that is named
 * after a field's value, and holds the id of its owner.
 *
 * 1. A write of a document reads the claims of its values, and takes them. Two writes of one value therefore conflict.
 * 2. A claim counts only while its owner has the value. So a write that knows no claims still releases them.
 * 3. A claim expires after its document, never before.
 * 4. A missing claim means that its value is free, unless the database evicts. The write is then refused.
 */
import { fallbackOn } from '@torc/base/errors';
import { bufferOf, bytesOf, bytesToMapKey } from '../../bytes.ts';
import { TorcError } from '../../errors.ts';
import type { ScriptValue } from '../../script-value.ts';
import type { Draft } from '../atomic/draft.ts';
import type { KeyCommand } from '../backend.ts';
import { bytesIn, listIn, textIn } from '../replies.ts';
import { type Declaration, digestOf, type Field, quotedName, valueOf } from './declaration.ts';

/** Thrown with the code `invalid` when a write would give a unique field the value that another id holds. */
export class DuplicateValue extends TorcError {
  override readonly name: string = 'DuplicateValue';
  /** The whole key of the refused value, including the prefix of its view. */
  readonly key: string;
  /** The field, as it was declared. */
  readonly field: string;
  /** The id that holds the field's value. */
  readonly ownerId: string;

  constructor(key: string, field: string, ownerId: string) {
    const subject = `the field ${quotedName(field)} of the key ${JSON.stringify(key)}`;
    super('invalid', `${subject} must be unique, but the id ${JSON.stringify(ownerId)} has the same value`);
    this.key = key;
    this.field = field;
    this.ownerId = ownerId;
  }
}

export const CLAIM_PREFIX = 'torc:unique:';

/** A claim and its document may have different leaders, whose clocks differ. */
const GRACE_MS = 60_000n;

/** The unique fields that have a value in a document, by the key of their claim. */
type Claims = ReadonlyMap<string, Field>;

/** Defers `SET`, `DEL` and `PEXPIRE` of documents. Only their joint result must be unique, so they can swap values. */
export async function writeWithClaims(
  declaration: Declaration,
  draft: Draft,
  commands: readonly KeyCommand[],
): Promise<ScriptValue[]> {
  const writer = new ClaimWriter(declaration, draft);
  const before = await Promise.all(commands.map(([, key]) => writer.claimsOf(key)));
  const replies: ScriptValue[] = [];
  const changes = new Map<string, { command: KeyCommand; old: Claims; current: Claims }>();
  for (const [at, command] of commands.entries()) {
    const [name, key] = command;
    // `expiryAfter` takes every deferred PEXPIRE to have had an effect.
    const reply = name === 'PEXPIRE' && (await draft.read(['GET', key])) === null ? 0 : await draft.write(command);
    replies.push(reply);
    if (reply === null || reply === 0) continue;
    changes.set(bytesToMapKey(key), { command, old: before[at] as Claims, current: await writer.claimsOf(key) });
  }
  // The draft keeps these replies, so the steps below need no round trip for each claim.
  const claims = changes.values().flatMap(({ old, current }) => [...old.keys(), ...current.keys()]);
  await Promise.all(claims.map((claim) => writer.ownerOf(claim)));
  for (const { command, old, current } of changes.values()) await writer.follow(command, old, current);
  return replies;
}

class ClaimWriter {
  readonly #declaration: Declaration;
  readonly #draft: Draft;
  #isKnownNotToEvict = false;

  constructor(declaration: Declaration, draft: Draft) {
    this.#declaration = declaration;
    this.#draft = draft;
  }

  async claimsOf(key: Uint8Array): Promise<Claims> {
    return this.#claimsIn(await this.#draft.read(['GET', key]));
  }

  async ownerOf(claim: string): Promise<string | undefined> {
    const reply = await this.#draft.read(['GET', bytesOf('key', claim)]);
    return reply === null ? undefined : textIn(reply);
  }

  /** Brings the claims in line with a command that has changed a document. */
  async follow(command: KeyCommand, old: Claims, current: Claims): Promise<void> {
    const [draft, { prefix }, [name, key]] = [this.#draft, this.#declaration, command];
    const id = bufferOf(key).toString().slice(prefix.length);
    for (const claim of old.keys()) {
      if (!current.has(claim) && (await this.ownerOf(claim)) === id) await draft.write(['DEL', bytesOf('key', claim)]);
    }
    for (const [claim, field] of current) {
      const owner = await this.ownerOf(claim);
      if (owner === id && old.has(claim) && command.at(-1) === 'KEEPTTL') continue;
      // Setting an expiry changes no value, so it neither takes a claim nor fails for one.
      if (owner !== id && name === 'PEXPIRE') continue;
      if (owner === undefined) await this.#requireNoEviction(claim);
      else if (owner !== id && (await this.#holds(owner, claim)))
        throw new DuplicateValue(prefix + id, field.name, owner);
      await draft.write(['SET', bytesOf('key', claim), bytesOf('id', id), ...(await this.#expiryAfter(command))]);
    }
  }

  async #requireNoEviction(claim: string): Promise<void> {
    this.#isKnownNotToEvict ||= (await this.#draft.readStored(['TORC.EVICTABLE', bytesOf('key', claim)])) === 0;
    if (this.#isKnownNotToEvict) return;
    const subject = `the unique fields of the view ${JSON.stringify(this.#declaration.prefix)}`;
    throw new TorcError(
      'invalid',
      `${subject} cannot be enforced in a database that evicts: use the policy noeviction`,
    );
  }

  /** Unlike GET, MGET accepts a key that has since become a collection. */
  async #holds(id: string, claim: string): Promise<boolean> {
    const [reply = null] = listIn(await this.#draft.read(['MGET', bytesOf('key', this.#declaration.prefix + id)]));
    return this.#claimsIn(reply).has(claim);
  }

  #claimsIn(reply: ScriptValue): Claims {
    const [{ prefix, uniqueFields }, bytes] = [this.#declaration, bytesIn(reply)];
    const document = bytes && fallbackOn([SyntaxError], null, (): unknown => JSON.parse(bufferOf(bytes).toString()));
    const claims = new Map<string, Field>();
    for (const field of uniqueFields) {
      const value = valueOf(field, document);
      if (typeof value === 'string' || typeof value === 'number')
        claims.set(`${CLAIM_PREFIX}${prefix}#${digestOf([field.name, value])}`, field);
    }
    return claims;
  }

  /** Returns the options of `SET` that let a claim outlive the document that `command` has written. */
  async #expiryAfter(command: KeyCommand): Promise<string[]> {
    const [, key] = command;
    const setsExpiry = (write: KeyCommand): boolean => write.at(-1) !== 'KEEPTTL' && bufferOf(key).equals(write[1]);
    const last = setsExpiry(command) ? command : this.#draft.writes.findLast((one) => setsExpiry(one.command))?.command;
    if (last === undefined) {
      // In milliseconds, the time could have more digits than the commit's script compares.
      const atSeconds = Number(await this.#draft.readStored(['EXPIRETIME', key]));
      return atSeconds < 0 ? [] : ['PXAT', String(BigInt(atSeconds) * 1000n + GRACE_MS)];
    }
    const option = last[0] === 'PEXPIRE' ? 'PX' : last.at(-2);
    return option === 'PX' || option === 'PXAT' ? [option, String(BigInt(last.at(-1) as string) + GRACE_MS)] : [];
  }
}
