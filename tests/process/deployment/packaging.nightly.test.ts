/**
 * Tests the systemd unit and the Dockerfile without running systemd or Docker. The files that they copy must exist, and
 * their commands must work when run in a temporary directory.
 */
import assert from 'node:assert/strict';
import { torcArgs } from '@torc/testkit/processes/torc-command';
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { cp, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { after, before, describe, it } from 'node:test';
import { pack } from '../../../tools/pack/stage.ts';
import { root } from '../../../tools/root.ts';
import { findSystemNodeJs } from '../../../tools/smoke/system-nodejs.ts';

const limitMs = 60_000;
const machine = findSystemNodeJs();
const verifies = spawnSync('systemd-analyze', ['--version']).status === 0;

/** The Dockerfile's instructions and their arguments, with continuation lines joined. */
const instructions = readFileSync(join(root, 'packaging/docker/Dockerfile'), 'utf8')
  .replaceAll(/^#.*\n/gm, '')
  .replaceAll(/\\\n\s*/g, '')
  .split('\n')
  .filter((line) => line !== '')
  .map((line): [string, string] => [line.slice(0, line.indexOf(' ')), line.slice(line.indexOf(' ') + 1)]);

const unit = readFileSync(join(root, 'packaging/systemd/torc.service'), 'utf8');
const template = readFileSync(join(root, 'packaging/systemd/torc@.service'), 'utf8');

function argumentsOf(name: string): string[] {
  return instructions.filter(([instruction]) => instruction === name).map(([, rest]) => rest);
}

type LockedPackages = Readonly<Record<string, { readonly version?: string; readonly dev?: boolean }>>;

function packagesIn(lockFile: string): LockedPackages {
  return (JSON.parse(readFileSync(lockFile, 'utf8')) as { readonly packages: LockedPackages }).packages;
}

/** Expands a systemd system call group, such as `@resources`, into its system calls. */
function callsOf(name: string): readonly string[] {
  if (!name.startsWith('@')) return [name];
  const { stdout } = spawnSync('systemd-analyze', ['syscall-filter', name], { encoding: 'utf8' });
  const [, ...lines] = stdout.split('\n').map((line) => line.trim());
  return lines.filter((line) => line !== '' && !line.startsWith('#')).flatMap(callsOf);
}

describe('the Dockerfile', { timeout: 240_000 }, () => {
  let folder = '';
  before(async () => (folder = await mkdtemp(join(tmpdir(), 'torc-image-'))));
  after(() => rm(folder, { recursive: true, force: true }));

  it('copies only files that exist, and builds with an existing npm script', () => {
    const [all, packed, , script = ''] = argumentsOf('COPY');
    assert.equal(all, '. .');
    const ignored = readFileSync(join(root, 'packaging/docker/Dockerfile.dockerignore'), 'utf8').split('\n');
    const sources = ['package-lock.json', 'packages', 'tools', 'README.md', 'LICENSE', 'tsconfig.json'];
    for (const needed of [...sources, script.replace(/ .*/, '')]) {
      assert.ok(existsSync(join(root, needed)) && !ignored.includes(needed), needed);
    }
    const { scripts, version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as {
      readonly scripts: Readonly<Record<string, string>>;
      readonly version: string;
    };
    assert.ok(argumentsOf('RUN').includes('npm run pack'));
    assert.match(scripts['pack'] ?? '', /tools\/pack\/main\.ts$/);
    // tools/pack/main.ts writes the tarball to the checkout's build/ directory.
    assert.equal(packed, '--from=build /src/build/torc-*.tgz /tmp/torc.tgz');
    assert.match(version, /^\d/);
  });

  it('also sets the metrics port in a config file, in case Kubernetes overwrites TORC_METRICS_PORT', () => {
    const variables = argumentsOf('ENV').join(' ');
    const [, port = '', file = ''] =
      argumentsOf('RUN')
        .map((command) => /^echo 'metrics-port = (\d+)' > (\S+)$/.exec(command))
        .find((found) => found !== null) ?? [];
    assert.ok(variables.includes(`TORC_METRICS_PORT=${port} `) && variables.endsWith(`TORC_CONFIG=${file}`), variables);
  });

  it('installs the locked versions, and starts a healthy node', { skip: machine === undefined }, async () => {
    const tarball = pack(join(folder, 'torc'));
    const install = argumentsOf('RUN').find((command) => command.includes('npm ci')) ?? '';
    const prefix = join(folder, 'global');
    const path = [join(prefix, 'bin'), dirname(machine?.path ?? ''), '/usr/bin', '/bin'].join(':');
    const npm = { npm_config_prefer_offline: 'true', npm_config_prefix: prefix };
    const env = { ...process.env, ...npm, PATH: path, TORC_DATA: join(folder, 'data') };
    const lock = join(folder, 'lock.json');
    await cp(join(root, 'package-lock.json'), lock);
    execFileSync('sh', ['-c', install.replaceAll('/tmp/torc.tgz', tarball).replaceAll('/tmp/torc-lock.json', lock)], {
      env,
      stdio: ['ignore', 'ignore', 'inherit'],
      timeout: limitMs,
    });
    const locked = packagesIn(join(root, 'package-lock.json'));
    const installed = packagesIn(join(prefix, 'lib/node_modules/torc/node_modules/.package-lock.json'));
    for (const [name, { version }] of Object.entries(installed)) {
      assert.ok(version !== undefined && version === locked[name]?.version && !locked[name].dev, name);
    }

    await cp(join(root, 'packaging/docker/entrypoint.sh'), join(prefix, 'bin/torc-entrypoint'));

    const [entry, command] = [...argumentsOf('ENTRYPOINT'), ...argumentsOf('CMD')].map(
      (list) => JSON.parse(list) as string[],
    );
    const [file = '', ...args] = [...(entry ?? []), ...(command ?? [])];
    const child = spawn(file, args, {
      env: { ...env, TORC_PORT: '0', TORC_METRICS_PORT: '0' },
      stdio: ['ignore', 'pipe', 'inherit'],
      timeout: limitMs,
    });
    try {
      let metricsPort = '';
      for await (const line of createInterface(child.stdout)) {
        metricsPort = /^torc metrics http:\/\/127\.0\.0\.1:(\d+)/.exec(line)?.[1] ?? metricsPort;
        if (line.startsWith('torc ready')) break;
      }
      assert.notEqual(metricsPort, '', 'it says where metrics are');
      const [probe = '', ...probeArgs] = JSON.parse(
        argumentsOf('HEALTHCHECK')
          .join('')
          .replace(/^.* CMD /, ''),
      ) as string[];
      // Like the image's Node.js, the one that runs the tests supports proxies.
      assert.equal(probe, 'node');
      // The probe must ignore the container's proxy. The node itself stands in for one that does not work.
      const proxy = { NODE_USE_ENV_PROXY: '1', http_proxy: `https://127.0.0.1:${metricsPort}`, no_proxy: 'none' };
      const ask = (port: string): number | null =>
        spawnSync(process.execPath, probeArgs, { env: { ...env, ...proxy, TORC_METRICS_PORT: port }, timeout: limitMs })
          .status;
      assert.equal(ask(metricsPort), 0);
      child.kill('SIGTERM');
      const [code] = (await once(child, 'exit')) as [number | null];
      assert.equal(code, 0);
      assert.equal(ask(metricsPort), 1, 'a node that is gone is not healthy');
    } finally {
      child.kill('SIGKILL');
    }
  });
});

describe('the systemd unit', () => {
  it('runs `torc start`, and every TORC_* environment variable in it matches a command-line option', () => {
    assert.match(unit, /^ExecStart=\/usr\/local\/bin\/torc start \$TORC_FLAGS$/m);
    const help = execFileSync(process.execPath, torcArgs('start', '--help'), {
      encoding: 'utf8',
    });
    const named = [...(unit + template).matchAll(/\b(TORC_[A-Z_]+)\b/g)].map(([, name = '']) => name);
    assert.ok(named.includes('TORC_DATA'));
    for (const name of new Set(named)) {
      const flag = `--${name.slice('TORC_'.length).toLowerCase().replaceAll('_', '-')}`;
      if (name !== 'TORC_FLAGS') assert.match(help, new RegExp(`^  ${flag} `, 'm'), name);
    }
  });

  it('has a template that differs only in its settings, its identity and its share of the machine', () => {
    const own = /^(#|$|Description|Environment|StateDirectory=|User|SupplementaryGroups|MemoryMax|Slice|\w+Weight)/;
    const common = (text: string): string[] => text.split('\n').filter((line) => !own.test(line));
    assert.deepEqual(common(template), common(unit));
    assert.match(template, /TORC_DATA=\/var\/lib\/(\S+%i) [^]*^StateDirectory=\1$/m);
    assert.ok(Number(/^MemoryMax=(\d+)G$/m.exec(template)?.[1]) > Number(/TORC_MEMORY=(\d+)gb/.exec(template)?.[1]));
  });

  it('gives an instance of the template the same slice and weights as the plain unit', () => {
    const shareOf = (text: string, defaultSlice: string): string[] =>
      Object.entries({ Slice: defaultSlice, CPUWeight: '100', IOWeight: '100' }).map(
        ([name, usual]) => new RegExp(`^${name}=(.*)$`, 'm').exec(text)?.[1] ?? usual,
      );
    assert.deepEqual(shareOf(template, 'system-torc.slice'), shareOf(unit, 'system.slice'));
  });

  it('lets the worker thread lower its priority', {
    skip: !verifies && 'systemd-analyze is not installed (Debian: systemd)',
  }, () => {
    const allowed = new Set<string>();
    for (const [, sign, names = ''] of unit.matchAll(/^SystemCallFilter=(~?)(.*)$/gm)) {
      for (const call of names.split(' ').flatMap(callsOf)) {
        if (sign === '~') allowed.delete(call);
        else allowed.add(call);
      }
    }
    assert.deepEqual(
      ['setpriority', 'fdatasync', 'sched_setscheduler', 'reboot'].map((call) => allowed.has(call)),
      [true, true, false, false],
    );
  });

  it('passes systemd-analyze verify, together with ring.conf, the template and the backup units', {
    skip: !verifies && 'systemd-analyze is not installed (Debian: systemd)',
  }, async () => {
    const folder = await mkdtemp(join(tmpdir(), 'torc-unit-'));
    try {
      // `systemd-analyze verify` checks that the executable exists. Torc is not installed here, so substitute Node.js.
      const file = join(folder, 'torc.service');
      await writeFile(file, unit.replace('/usr/local/bin/torc', process.execPath));
      await cp(join(root, 'packaging/systemd/ring.conf'), join(folder, 'torc.service.d', 'ring.conf'));
      const backup = ['torc-backup.service', 'torc-backup.timer', 'torc-backup-follow.service'];
      for (const name of backup) {
        const text = readFileSync(join(root, 'packaging/systemd', name), 'utf8');
        await writeFile(join(folder, name), text.replaceAll('/usr/local/bin/torc', process.execPath));
      }
      await writeFile(join(folder, 'torc@.service'), template.replace('/usr/local/bin/torc', process.execPath));
      const files = [file, join(folder, 'torc@7380.service'), ...backup.map((name) => join(folder, name))];
      const { status, stdout, stderr } = spawnSync('systemd-analyze', ['verify', ...files], { encoding: 'utf8' });
      assert.deepEqual([status, stdout, stderr], [0, '', '']);
    } finally {
      await rm(folder, { recursive: true, force: true });
    }
  });
});
