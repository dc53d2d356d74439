/**
 * Encrypts every file of a target with AES-256-GCM (`docs/internals/formats/backup.md`).
 *
 * 1. Each file has its own key and nonce, derived from a random salt. Its name is authenticated, so it cannot be moved.
 * 2. A missing key is never a `DamagedBackup`, because pruning discards those. The header has a checksum, so a damaged
 *    key id is not mistaken for an unknown key either.
 * 3. Plain files are refused, because anyone with access to the location could have written them.
 */
import { createCipheriv, createDecipheriv, hkdfSync, randomBytes } from 'node:crypto';
import { crc32c } from '@torc/base/crc32c';
import { BackupError, DamagedBackup } from './backup-error.ts';
import { type BackupTargetFileInfo, type BackupTarget, pathIn } from './target.ts';

const MAGIC = Buffer.from('torc encrypted 1\n');
const CIPHER = 'aes-256-gcm';
export const KEY_BYTES = 32;
const KEY_ID_BYTES = 8;
const SALT_BYTES = 32;
const NONCE_BYTES = 12;
const TAG_BYTES = 16;
const SALT_AT: number = MAGIC.length + KEY_ID_BYTES;
const CHECKSUM_AT: number = SALT_AT + SALT_BYTES;
const HEADER_BYTES: number = CHECKSUM_AT + 4;

export class EncryptedTarget implements BackupTarget {
  readonly location: string;
  readonly keyId: string;
  readonly #inner: BackupTarget;
  readonly #keys: ReadonlyMap<string, Uint8Array>;

  /** The first key encrypts, and all of them decrypt. */
  constructor(inner: BackupTarget, keys: readonly [Uint8Array, ...Uint8Array[]]) {
    this.location = inner.location;
    this.keyId = keyIdOf(keys[0]);
    this.#inner = inner;
    this.#keys = new Map(keys.map((key) => [keyIdOf(key), key]));
  }

  get hasUnansweredWrites(): boolean {
    return this.#inner.hasUnansweredWrites === true;
  }

  get keepsDeletedFiles(): boolean {
    return this.#inner.keepsDeletedFiles === true;
  }

  /** The sizes are those of the decrypted files. */
  async list(folders: RegExp): Promise<BackupTargetFileInfo[]> {
    const files = await this.#inner.list(folders);
    return files.map((file) => ({ ...file, sizeBytes: Math.max(0, file.sizeBytes - HEADER_BYTES - TAG_BYTES) }));
  }

  async get(name: string): Promise<Uint8Array | undefined> {
    const stored = await this.#inner.get(name);
    if (stored === undefined) return undefined;
    const [file, path] = [Buffer.from(stored.buffer, stored.byteOffset, stored.length), pathIn(this, name)];
    const header = file.subarray(0, HEADER_BYTES);
    const key = this.#keyOf(header, path);
    const damaged = new DamagedBackup(`${path} is damaged: it has been changed since it was encrypted`);
    if (file.length < HEADER_BYTES + TAG_BYTES) throw damaged;
    const decipher = createDecipheriv(CIPHER, ...fileKeyAndNonce(key, header));
    decipher.setAAD(Buffer.from(name)).setAuthTag(file.subarray(-TAG_BYTES));
    const plain = decipher.update(file.subarray(HEADER_BYTES, -TAG_BYTES));
    try {
      decipher.final();
    } catch {
      throw damaged;
    }
    return plain;
  }

  put(name: string, chunks: readonly Uint8Array[]): Promise<void> {
    const header = Buffer.concat([MAGIC, Buffer.from(this.keyId, 'hex'), randomBytes(SALT_BYTES)], HEADER_BYTES);
    header.writeUInt32LE(checksumOf(header), CHECKSUM_AT);
    const cipher = createCipheriv(CIPHER, ...fileKeyAndNonce(this.#keys.get(this.keyId) as Uint8Array, header));
    cipher.setAAD(Buffer.from(name));
    const encrypted = [...chunks.map((chunk) => cipher.update(chunk)), cipher.final()];
    return this.#inner.put(name, [header, ...encrypted, cipher.getAuthTag()]);
  }

  delete(name: string): Promise<void> {
    return this.#inner.delete(name);
  }

  hurry(reason: string): void {
    this.#inner.hurry?.(reason);
  }

  #keyOf(header: Buffer, path: string): Uint8Array {
    if (/^torc (backup|point) \d/.test(header.toString('latin1')))
      throw new BackupError(`${path} is not encrypted: omit --key-file, or use a new location for encrypted backups`);
    if (!isEncrypted(header)) throw new DamagedBackup(`${path} is damaged: it has no valid header of encryption`);
    if (!MAGIC.equals(header.subarray(0, MAGIC.length)))
      throw new BackupError(`${path} has an encryption that this release cannot read: use a newer one`);
    const keyId = header.toString('hex', MAGIC.length, SALT_AT);
    const key = this.#keys.get(keyId);
    if (key !== undefined) return key;
    throw new BackupError(`${path} is encrypted with a key that --key-file lacks: add the key with the id ${keyId}`);
  }
}

/** Whether a file begins with an intact header of any version. */
export function isEncrypted(file: Uint8Array): boolean {
  const header = Buffer.from(file.subarray(0, HEADER_BYTES));
  if (header.length < HEADER_BYTES || !header.toString('latin1').startsWith('torc encrypted ')) return false;
  return header.readUInt32LE(CHECKSUM_AT) === checksumOf(header);
}

/** Parses a key file. `path` names it in errors, which never quote its contents. */
export function parseKeyFile(text: string, path: string): [Uint8Array, ...Uint8Array[]] {
  const advice = 'create a key with openssl rand -hex 32';
  const [first, ...others] = text.split('\n').flatMap((untrimmed, index) => {
    const line = untrimmed.trim();
    if (line === '' || line.startsWith('#')) return [];
    if (/^[\da-f]{64}$/i.test(line)) return [Buffer.from(line, 'hex')];
    if (/^[A-Za-z\d+/]{43}=$/.test(line)) return [Buffer.from(line, 'base64')];
    throw new BackupError(`line ${index + 1} of ${path} is not a 256-bit key in hexadecimal or base64: ${advice}`);
  });
  if (first === undefined) throw new BackupError(`${path} has no key: ${advice}`);
  return [first, ...others];
}

function keyIdOf(key: Uint8Array): string {
  return Buffer.from(hkdfSync('sha256', key, '', 'torc key id', KEY_ID_BYTES)).toString('hex');
}

function fileKeyAndNonce(key: Uint8Array, header: Buffer): [key: Uint8Array, nonce: Uint8Array] {
  const salt = header.subarray(SALT_AT, CHECKSUM_AT);
  const derived = new Uint8Array(hkdfSync('sha256', key, salt, 'torc file', KEY_BYTES + NONCE_BYTES));
  return [derived.subarray(0, KEY_BYTES), derived.subarray(KEY_BYTES)];
}

function checksumOf(header: Buffer): number {
  return crc32c(header, 0, CHECKSUM_AT) >>> 0;
}
