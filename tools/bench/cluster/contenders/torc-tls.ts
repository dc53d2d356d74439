/** Runs a Torc ring from this checkout with TLS, either only between its nodes or also for its clients. */
import { readFileSync } from 'node:fs';
import { makeCertificates } from '../../certificates.ts';
import { NODE_NAMES, profileFlags, ringNodeCommands, mainFileOf } from '../../ring.ts';
import { freePorts } from '../../server-process.ts';
import { respConnectionOpener } from '../resp-connection.ts';
import { type Cluster, type Contender, type ContenderOptions, hasThreeNodes } from './contender.ts';
import { startRing, torc } from './torc.ts';

export const torcPeerTls: Contender = {
  ...torc,
  meaning: 'torc with mutual TLS between its nodes, and plain clients',
  takesPartIn: hasThreeNodes,
  start: (folder, options) => startTlsRing(folder, options, false),
};

export const torcTls: Contender = {
  ...torc,
  meaning: 'torc with mutual TLS between its nodes, and TLS for its clients',
  takesPartIn: hasThreeNodes,
  start: (folder, options) => startTlsRing(folder, options, true),
};

async function startTlsRing(folder: string, options: ContenderOptions, forClients: boolean): Promise<Cluster> {
  const certificates = makeCertificates(folder, NODE_NAMES);
  const programs = await ringNodeCommands(
    folder,
    options.torcMain ?? mainFileOf(),
    profileFlags(options.profileFolder),
  );
  const tlsPorts = await freePorts(NODE_NAMES.length);
  const ring = await startRing(
    programs.map((program, at) => {
      const flags = [
        '--tls-cluster',
        '--tls-port',
        `${tlsPorts[at]}`,
        ...certificates.flagsOf(NODE_NAMES[at] as string),
      ];
      return { ...program, args: [...program.args, ...flags] };
    }),
  );
  // If clients use TLS, send the load to the TLS ports. The leader of each key is still looked up through the plaintext
  // ports. That works because the lookup identifies nodes by their index, which is the same in both port lists.
  if (!forClients) return ring;
  return {
    ...ring,
    ports: tlsPorts,
    open: respConnectionOpener(false, readFileSync(certificates.caFile)),
    isPlainResp: false,
  };
}
