/** Creates server certificates for a benchmark with `torc cert`, as a user would. Clients present no certificate. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { respConnectionOpener } from '../load/resp-connection.ts';
import { mainFileOf } from '../ring.ts';
import type { Cluster } from './contender.ts';

export interface BenchCertificates {
  readonly caFile: string;
  /** Returns a node's TLS flags, which are the same for redis-server and Torc. */
  flagsOf(node: string): readonly string[];
}

export function makeCertificates(folder: string, nodes: readonly string[]): BenchCertificates {
  const dir = join(folder, 'certs');
  for (const words of [['init'], ...nodes.map((node) => ['node', node])]) {
    execFileSync(process.execPath, [mainFileOf(), 'cert', ...words, '--dir', dir]);
  }
  const caFile = join(dir, 'ca.crt');
  const flagsOf = (node: string): readonly string[] => {
    const files = { cert: join(dir, `${node}.crt`), key: join(dir, `${node}.key`), 'ca-cert': caFile };
    return [
      ...Object.entries(files).flatMap(([name, path]) => [`--tls-${name}-file`, path]),
      '--tls-auth-clients',
      'no',
    ];
  };
  return { caFile, flagsOf };
}

/** Directs the load to the TLS ports, which must be in the order of the cluster's plain ports. */
export function withClientTls(cluster: Cluster, ports: readonly number[], { caFile }: BenchCertificates): Cluster {
  const open = respConnectionOpener(false, readFileSync(caFile));
  return { ...cluster, ports, open, redisBenchmarkFlags: ['--tls', '--cacert', caFile] };
}
