/** Helpers for ACL tests: authenticated connections, replies as plain text, and secret files. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { RawRespClient } from './raw-client.ts';
import { ErrorReply, type Reply } from './reply-reader.ts';

/** Formats a reply. Errors are prefixed with `-`, and list elements are separated by spaces. */
export function flatReplyText(reply: Reply): string {
  if (reply instanceof ErrorReply) return `-${reply.message}`;
  if (reply instanceof Map) return [...reply].flat().map(flatReplyText).join(' ');
  return Array.isArray(reply) ? reply.map(flatReplyText).join(' ') : String(reply);
}

/** Splits a line at spaces, and sends it as one command. */
export async function sendCommandLine(client: RawRespClient, line: string): Promise<string> {
  return flatReplyText(await client.command(...line.split(' ')));
}

/** Opens an authenticated connection. `login` holds the arguments of AUTH. */
export async function connectAndLogIn(port: number, login: string): Promise<RawRespClient> {
  const client = await RawRespClient.connect(port);
  assert.equal(await sendCommandLine(client, `AUTH ${login}`), 'OK');
  return client;
}

export async function canLogIn(port: number, login: string): Promise<boolean> {
  using client = await RawRespClient.connect(port);
  return (await sendCommandLine(client, `AUTH ${login}`)) === 'OK';
}

export class TempSecretFiles implements Disposable {
  readonly folder: string = mkdtempSync(join(tmpdir(), 'torc-users-'));

  /** Writes a file into the folder, and returns its path. */
  write(name: string, content: string | Uint8Array): string {
    const path = join(this.folder, name);
    writeFileSync(path, content);
    return path;
  }

  [Symbol.dispose](): void {
    rmSync(this.folder, { recursive: true, force: true });
  }
}
