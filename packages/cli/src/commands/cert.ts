/** `torc cert`: creates a certificate authority (CA), and certificates for nodes and clients, in one directory. */
import { existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { Argument, Command } from 'commander';
import { MEMBER_NAME_PATTERN } from '@torc/server/settings/peer-list';
import { CredentialError, readCredentialFile } from '@torc/server/process/credential-files';
import { errorCodeOf } from '@torc/server/process/error-code';
import { OWNER_ONLY_FILE_MODE } from '@torc/server/process/file-access';
import { replaceFile } from '@torc/server/process/replace-file';
import type { KeyPair } from '@torc/server/tls/authority';
import { parsePemCertificates, parsePemPrivateKey } from '@torc/server/tls/certificates';
import { normalizeHost } from '@torc/server/net/endpoint';
import { setExitCode } from '../exit.ts';
import { parseInteger } from '../flags/flag-values.ts';
import { parseHosts } from '../flags/host-list.ts';
import { CumulativeOption } from '../flags/repeated-flags.ts';
import { printJson } from '../print-json.ts';
import { restrictFlags } from '../flags/mode-flags.ts';
import { addExamples } from '../command-help.ts';

type Kind = 'init' | 'node' | 'client';

interface CertFlags {
  readonly dir: string;
  readonly host?: readonly string[];
  readonly days?: number;
  readonly force: boolean;
  readonly json: boolean;
}

const AUTHORITY = 'ca';
const DAY_MS = 86_400_000;
const AUTHORITY_DAYS = 3650;
const CERTIFICATE_DAYS = 365;
/**
 * Host names added to every node certificate, so that commands that connect to the node over loopback can verify it.
 */
const LOOPBACK = ['localhost', '127.0.0.1', '::1'];

export function certCommand(): Command {
  const command = new Command('cert')
    .summary('create TLS certificates')
    .description(
      'Create a certificate authority (init), or use it to issue a certificate and key for a node or a client.',
    )
    .addArgument(new Argument('<kind>').choices(['init', 'node', 'client']))
    .argument('[name]', 'name of the client or node to certify; for a node, use its --node name')
    .option(
      '--dir <directory>',
      'directory that holds the CA files; new certificates are also written there',
      './certs',
    )
    .addOption(
      new CumulativeOption(
        '--host <list>',
        'additional host names and addresses of the node, separated by commas; a renewal keeps them by default',
      ).argParser(moreHosts),
    )
    .option(
      '--days <number>',
      `validity in days (default: ${CERTIFICATE_DAYS}, or ${AUTHORITY_DAYS} for a CA)`,
      (text) => parseInteger(text, 1, 36_500),
    )
    .option('--force', 'renew the certificate of a node or client, overwriting its files', false)
    .option('--json', 'print the result as JSON', false);
  addExamples(command, {
    examples: [
      ['torc cert init', 'certs/ca.crt and certs/ca.key'],
      ['torc cert node n1 --host db1.example.com', 'certs/n1.crt and certs/n1.key'],
      ['torc cert client app', 'certs/app.crt and certs/app.key'],
      ['torc cert client app --force --days 90', 'renew the certificate'],
    ],
    notes: [
      'Each node or client needs its certificate, its key and ca.crt. Do not copy ca.key to the nodes: it can sign certificates that every node trusts.',
    ],
  });
  return command.action(async (kind: Kind, name: string | undefined, flags: CertFlags) => {
    restrictFlags(command, ['--host'], kind === 'node', 'torc cert node');
    const mistake = mistakeIn(kind, name);
    if (mistake !== undefined) command.error(`error: ${mistake}`);
    try {
      await make(kind, name ?? AUTHORITY, flags);
    } catch (error) {
      if (!(error instanceof CredentialError) && errorCodeOf(error) === '') throw error;
      process.stderr.write(`torc: ${(error as Error).message}\n`);
      setExitCode(1);
    }
  });
}

function moreHosts(text: string, before: readonly string[] = []): readonly string[] {
  return [...before, ...parseHosts(text)];
}

function mistakeIn(kind: Kind, name: string | undefined): string | undefined {
  if (kind === 'init')
    return name === undefined ? undefined : 'torc cert init takes no name; use --dir to choose the directory';
  if (name === undefined) return `missing ${kind} name: use torc cert ${kind} NAME`;
  if (name.toLowerCase() === AUTHORITY)
    return `the name ${name} is reserved for the certificate authority: choose another name`;
  return MEMBER_NAME_PATTERN.test(name)
    ? undefined
    : `"${name}" is not a valid name: use up to 64 letters, digits, dots, _ and -`;
}

async function make(kind: Kind, name: string, { dir, host, days, force, json }: CertFlags): Promise<void> {
  const [certFile, keyFile] = [join(dir, `${name}.crt`), join(dir, `${name}.key`)];
  const existing = [certFile, keyFile].find((file) => existsSync(file));
  if (existing !== undefined && (kind === 'init' || !force)) {
    const remedy =
      kind === 'init' ? 'a CA is never overwritten, so use another --dir for a new one' : 'use --force to renew it';
    throw new CredentialError(`${existing} already exists: ${remedy}`);
  }
  const { issueCertificate: issue, createAuthority: makeAuthority } = await import('@torc/server/tls/authority');
  const authority = kind === 'init' ? undefined : authorityIn(dir);
  const wantedMs = Date.now() + (days ?? (kind === 'init' ? AUTHORITY_DAYS : CERTIFICATE_DAYS)) * DAY_MS;
  const endsMs = Math.min(wantedMs, authority?.endsMs ?? Infinity);
  const hosts =
    kind === 'node' ? [...new Set([normalizeHost(name) ?? [], host ?? hostsIn(certFile), LOOPBACK].flat())] : [];
  const role = kind === 'node' ? 'node' : 'client';
  const { cert, key } = await (authority ? issue(authority, { role, name, hosts, endsMs }) : makeAuthority(endsMs));
  mkdirSync(dir, { recursive: true });
  await replaceFile(keyFile, key, OWNER_ONLY_FILE_MODE);
  await replaceFile(certFile, cert, 0o644);
  const validUntil = new Date(endsMs).toISOString().slice(0, 10);
  if (json) return printJson({ certFile, keyFile, validUntil, hosts });
  const forHosts = hosts.length === 0 ? '' : `, for ${hosts.join(', ')}`;
  process.stdout.write(`created ${certFile} and ${keyFile}, valid until ${validUntil}${forHosts}\n`);
}

/** Returns the host names and addresses of the certificate that is being renewed, if there is one. */
function hostsIn(certFile: string): string[] {
  const [cert] = existsSync(certFile) ? parsePemCertificates(certFile, readCredentialFile(certFile)) : [];
  const names = [...(cert?.subjectAltName ?? '').matchAll(/(?:^|, )(?:DNS|IP Address):([^,]+)/g)];
  return names.map(([, host = '']) => normalizeHost(host) ?? host);
}

/** Loads the CA certificate that matches the CA key. The file may hold several, as it does during CA rotation. */
function authorityIn(dir: string): KeyPair & { readonly endsMs: number } {
  const [certFile, keyFile] = [join(dir, `${AUTHORITY}.crt`), join(dir, `${AUTHORITY}.key`)];
  if (!existsSync(keyFile)) {
    throw new CredentialError(
      `${keyFile} does not exist: run torc cert init first, or set --dir to the directory of the CA`,
    );
  }
  const key = parsePemPrivateKey(keyFile, readCredentialFile(keyFile));
  const cert = parsePemCertificates(certFile, readCredentialFile(certFile)).find(
    (one) => one.ca && one.checkPrivateKey(key),
  );
  if (cert === undefined)
    throw new CredentialError(
      `${keyFile} does not match any CA certificate in ${certFile}: the key and the certificate must belong to the same CA`,
    );
  if (key.asymmetricKeyDetails?.namedCurve !== 'prime256v1') {
    throw new CredentialError(`${keyFile} is not a P-256 key: issue certificates with the tool that created this CA`);
  }
  const endsMs = Date.parse(cert.validTo);
  if (endsMs <= Date.now()) {
    throw new CredentialError(
      `the CA certificate in ${certFile} has expired: create a new CA with torc cert init --dir DIRECTORY`,
    );
  }
  return { cert: cert.toString(), key: key.export({ type: 'pkcs8', format: 'pem' }), endsMs };
}
