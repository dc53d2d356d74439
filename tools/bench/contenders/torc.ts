/** Starts Torc as a standalone node or as a ring. Apart from TLS, it runs with its defaults. */
import { waitUntilGrouped } from '@torc/testkit/processes/torc-ring';
import { nodeArgsOf } from '../built-torc.ts';
import { keysByLeader } from '../load/leaders.ts';
import { keyNameOf } from '../load/load-connection.ts';
import { mainFileOf, nodeNames, profileFlags, ringNodeCommands } from '../ring.ts';
import { freePort, freePorts, type Program, type ServerProcess, startServer } from '../server-process.ts';
import { makeCertificates, withClientTls } from './certificates.ts';
import { type Cluster, type Contender, type ContenderOptions, FORMING_TIMEOUT_MS, respCluster } from './contender.ts';

const TORC = { warmOperations: 1_500_000, find: () => ({ software: `Node ${process.version}` }) };

export const standaloneTorc: Contender = {
  ...TORC,
  meaning: 'one Torc node: durable before the reply',
  start: async (folder, { torcMain = mainFileOf(), profileFolder, httpPort }) =>
    respCluster([await startTorc(torcMain, folder, httpFlags(httpPort), profileFlags(profileFolder))]),
};

export const standaloneTorcWithTls: Contender = {
  ...TORC,
  meaning: 'torc, with TLS for its clients',
  async start(folder, { torcMain = mainFileOf(), profileFolder }) {
    const [certificates, port] = [makeCertificates(folder, ['n1']), await freePort()];
    const flags = ['--tls-port', `${port}`, ...certificates.flagsOf('n1')];
    const server = await startTorc(torcMain, `${folder}/n1`, flags, profileFlags(profileFolder));
    return withClientTls(respCluster([server]), [port], certificates);
  },
};

export const torcRing: Contender = {
  ...TORC,
  meaning: 'a Torc ring: durable on two nodes before the reply, linearizable reads',
  start: async (folder, options) => startRing(await nodeCommands(folder, options)),
};

export function torcRingWithTls(scope: 'peers' | 'peers and clients'): Contender {
  return {
    ...TORC,
    meaning: `torc, with TLS for its ${scope}`,
    async start(folder, options) {
      const names = nodeNames(options.nodes);
      const certificates = makeCertificates(folder, names);
      const ports = await freePorts(names.length);
      const programs = (await nodeCommands(folder, options)).map((program, at) => {
        const flags = ['--tls-cluster', '--tls-port', `${ports[at]}`, ...certificates.flagsOf(names[at] as string)];
        return { ...program, args: [...program.args, ...flags] };
      });
      const ring = await startRing(programs);
      return scope === 'peers' ? ring : withClientTls(ring, ports, certificates);
    },
  };
}

export function startTorc(
  main: string,
  folder: string,
  flags: readonly string[] = [],
  runtimeFlags: readonly string[] = [],
): Promise<ServerProcess> {
  return startServer({
    file: process.execPath,
    args: [...runtimeFlags, ...nodeArgsOf(main), 'start', '--port', '0', '--data', folder, ...flags],
    ready: /^torc ready resp=\S+:(\d+)/m,
  });
}

export async function startRing(programs: readonly Program[]): Promise<Cluster> {
  const servers = await Promise.all(programs.map(startServer));
  await waitUntilGrouped(servers, FORMING_TIMEOUT_MS);
  const ring = respCluster(servers);
  return { ...ring, keysByLeader: (keys) => keysByLeader(ring.ports, keys.map(keyNameOf)) };
}

async function nodeCommands(folder: string, options: ContenderOptions): Promise<readonly Program[]> {
  const { torcMain = mainFileOf(), profileFolder } = options;
  const programs = await ringNodeCommands(folder, torcMain, options, profileFlags(profileFolder));
  const last = programs.at(-1) as Program;
  return programs.with(programs.length - 1, { ...last, args: [...last.args, ...httpFlags(options.httpPort)] });
}

function httpFlags(port: number | undefined): string[] {
  return port === undefined ? [] : ['--http-port', `${port}`];
}
