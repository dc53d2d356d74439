/** Settings of `torc start`: precedence of their sources, file syntax, and error messages. */
import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { DEFAULT_ENGINE_OPTIONS } from '@torc/storage/options';
import { parseConfigEntries } from '../../src/settings/config-file.ts';
import { formatEffectiveConfig } from '../../src/settings/effective-config.ts';
import { environmentVariableOf, type StartOptions } from '../../src/settings/setting.ts';
import { dropKubernetesServiceVars } from '../../src/settings/kubernetes-service-vars.ts';
import { resolveSettings, type ResolvedSetting } from '../../src/settings/resolve-settings.ts';
import { SettingsError } from '../../src/settings/settings-error.ts';
import { planStart, type StartPlan } from '../../src/settings/start-plan.ts';
import { ALL_SETTINGS, START_SETTINGS } from '../../src/settings/start-settings.ts';

const MIB = 1024 * 1024;
const PEERS = 'n1=127.0.0.1:17001,n2=127.0.0.1:17002';

interface Places {
  readonly flags?: Readonly<Record<string, string>>;
  readonly environment?: Readonly<Record<string, string>>;
  readonly file?: string;
}

function resolved({ flags = {}, environment = {}, file = '' }: Places): {
  readonly resolved: readonly ResolvedSetting[];
  readonly options: StartOptions;
} {
  const entries = parseConfigEntries(file, 'torc.toml', ALL_SETTINGS);
  return resolveSettings(ALL_SETTINGS, { flags: new Map(Object.entries(flags)), environment, file: entries });
}

function plan(places: Places): StartPlan {
  const { resolved: found, options } = resolved(places);
  return planStart(found, options, '1.2.3');
}

function problemsOf(work: () => unknown): readonly string[] {
  try {
    work();
  } catch (error) {
    assert.ok(error instanceof SettingsError, String(error));
    return error.problems;
  }
  return [];
}

/** Returns a valid value for the setting that differs from its default. */
function other(name: string, defaultValue: string | undefined): string {
  const known: Readonly<Record<string, string>> = {
    bind: '127.0.0.2',
    'tls-auth-clients': 'no',
    advertise: 'db1.example.com',
    'metrics-bind': '127.0.0.2',
    'http-hosts': 'torc.example.com',
    'peer-auth': 'optional',
    data: '/somewhere',
    'log-level': 'error',
    'log-format': 'pretty',
    join: '127.0.0.1:7379',
    bucket: 'db1:siblings',
    partitions: '16',
    redirect: 'moved',
    admit: 'added',
    node: 'n1',
    peers: PEERS,
    'multi-over-slots': 'refuse',
    'without-majority': 'refuse',
    'read-level': 'one',
    'write-level': '2',
    'leader-placement': 'spread',
    'key-scope': 'node',
    'cluster-enabled': 'no',
    'sentinel-name': 'cache',
    'sentinel-minority': 'serve',
    'sentinel-replica-role': 'master',
    'client-scope': 'ring',
    'latency-budget': '100ms',
    'notify-keyspace-events': 'Ex',
    'protected-mode': 'no',
    'disable-commands': 'flushall',
    daemonize: 'yes',
    'tls-protocols': 'TLSv1.3',
    'tls-ciphers': 'HIGH',
    'tls-ciphersuites': 'TLS_AES_128_GCM_SHA256',
    codec: 'none',
    'bottom-codec': 'deflate',
    'upper-share': '0.5',
    'compaction-threads': '7',
    'key-index': '0,3',
    memory: '2gb',
    memtable: '32mb',
    'maxmemory-policy': 'allkeys-lru',
    'max-value-bytes': '512kb',
  };
  return (
    known[name] ??
    (defaultValue === 'false'
      ? 'true'
      : `${Number.parseInt(defaultValue ?? '0', 10) + 1}${/[a-z]*$/.exec(defaultValue ?? '')?.[0]}`)
  );
}

test('the default settings equal the default options of the storage engine', () => {
  const { engine } = resolved({}).options;
  // The default number of compaction threads depends on the machine.
  assert.deepEqual({ ...DEFAULT_ENGINE_OPTIONS, ...engine, compactionThreads: 0 }, DEFAULT_ENGINE_OPTIONS);
});

describe('every setting', () => {
  // A password file must exist. The credentials test covers that setting.
  const plain = ALL_SETTINGS.filter(({ name }) => name !== 'requirepass-file');
  for (const { name, defaultValue, tomlType } of plain) {
    test(`${name}: a flag overrides the environment, which overrides the file and the default`, () => {
      const value = other(name, typeof defaultValue === 'object' ? defaultValue.description : defaultValue);
      const given: Places = { file: `${name} = ${tomlType === 'switch' ? value : JSON.stringify(value)}` };
      // A cumulative setting lists all its sources, in order of precedence.
      const source = (places: Places): string =>
        resolved(places)
          .resolved.find(({ setting }) => setting.name === name)
          ?.where.split(' and ')[0] ?? '';
      assert.equal(source({}), 'default');
      assert.equal(source(given), 'torc.toml, line 1');
      assert.equal(
        source({ ...given, environment: { [environmentVariableOf(name)]: value } }),
        environmentVariableOf(name),
      );
      assert.equal(
        source({ ...given, environment: { [environmentVariableOf(name)]: value }, flags: { [name]: value } }),
        `--${name}`,
      );
      // All three sources yield the same options, which differ from the defaults.
      const places = [given, { environment: { [environmentVariableOf(name)]: value } }, { flags: { [name]: value } }];
      const shown = places.map((one) => JSON.stringify({ ...resolved(one).options, logger: undefined }));
      assert.equal(new Set(shown).size, 1);
      if (name !== 'log-level')
        assert.notEqual(shown[0], JSON.stringify({ ...resolved({}).options, logger: undefined }));
    });
  }
});

test('an empty environment variable counts as unset, and a flag can turn off a boolean set in the config file', () => {
  assert.equal(resolved({ environment: { TORC_PORT: '' } }).options.port, 7379);
  assert.equal(resolved({ file: 'salvage = true', flags: { salvage: 'false' } }).options.salvage, false);
});

test('quotes, spaces, case and carriage returns around a value are ignored', () => {
  const typed = {
    TORC_LOG_LEVEL: 'WARN',
    TORC_MEMORY: '"2 GB"\r',
    TORC_PORT: ' 17001 ',
    TORC_SALVAGE: 'Yes',
    TORC_NODE: "'n1'",
  };
  const { options, resolved: found } = resolved({
    environment: { ...typed, TORC_METRICS_PORT: '""', TORC_DATA: '"/d"\r' },
  });
  assert.deepEqual(
    [options.logLevel, options.engine?.memoryBytes, options.port, options.salvage, options.node, options.dataDirectory],
    ['warn', 2048 * MIB, 17_001, true, 'n1', '/d'],
  );
  assert.equal(options.metricsPort, undefined);
  assert.match(formatEffectiveConfig(START_SETTINGS, found), /^log-level = "warn" .*# TORC_LOG_LEVEL$/m);
  const file = 'log-level = "Error"\nmemory = "2GiB"\nsalvage = "on"\nenable-debug-command = 1';
  const fromFile = resolved({ file }).options;
  assert.deepEqual([fromFile.logLevel, fromFile.engine?.memoryBytes], ['error', 2048 * MIB]);
  assert.deepEqual([fromFile.salvage, fromFile.debugCommand], [true, true]);
});

test('quotes in TORC_DATA are kept if they are part of the name of an existing directory', () => {
  const folder = mkdtempSync(join(tmpdir(), 'torc-settings-'));
  try {
    const quoted = `${folder}/"data"`;
    mkdirSync(quoted);
    for (const data of [quoted, `${folder}/other`]) {
      assert.equal(resolved({ environment: { TORC_DATA: data } }).options.dataDirectory, data);
    }
  } finally {
    rmSync(folder, { recursive: true });
  }
});

test('the variables that Kubernetes sets for services named torc and torc-metrics are ignored', () => {
  const port = 'tcp://10.96.0.12:7379';
  const links = { TORC_PORT: port, TORC_PORT_7379_TCP: port, TORC_METRICS_PORT: 'tcp://10.96.0.13:9464' };
  const environment: Record<string, string | undefined> = { ...links, TORC_SERVICE_PORT: '7379', TORC_MEMORY: '2gb' };
  dropKubernetesServiceVars(environment);
  assert.deepEqual(environment, { TORC_SERVICE_PORT: '7379', TORC_MEMORY: '2gb' });
});

test('the default memtable size is an eighth of --memory, up to 64 MiB, and a size above a third is rejected', () => {
  assert.equal(resolved({ flags: { memory: '80mb' } }).options.engine?.memtableBytes, 10 * MIB);
  assert.equal(resolved({ flags: { memory: '8gb' } }).options.engine?.memtableBytes, 64 * MIB);
  assert.match(
    problemsOf(() => plan({ flags: { memory: '80mb', memtable: '27mb' } })).join(),
    /less than three memtables of 27mb/,
  );
});

describe('a configuration file', () => {
  test('accepts TOML numbers, booleans and arrays', () => {
    const file = `
# a comment
port = 17001 # another
memory = "1gb"
memtable = 67108864
upper-share = 0.5
bootstrap = true
peers = [
  "n1=127.0.0.1:17001/resp=17001",
  "n2=127.0.0.1:17002",
]
`;
    const { options } = resolved({ file: file.replace('17001/resp=17001', '27001') });
    assert.deepEqual(
      [options.port, options.engine?.memoryBytes, options.engine?.memtableBytes],
      [17_001, 1024 * MIB, 64 * MIB],
    );
    assert.deepEqual([options.engine?.upperShare, options.mayFound, options.members?.length], [0.5, true, 2]);
  });

  for (const [file, problem] of [
    ['\nmemroy = "1gb"', /^torc\.toml, line 2: unknown setting memroy; did you mean memory\?$/],
    ['max_connections = 5', /line 1: unknown setting max_connections; did you mean max-connections\?$/],
    ['colour = "red"', /line 1: unknown setting colour; torc start --help lists all settings$/],
    ['port = 1\n\n[engine]\nmemory = "1gb"', /line 3: engine is a table: settings belong at the top level$/],
    ['port = 1\nport = 2', /^torc\.toml, line 2: invalid TOML: /],
    ['memory = 1gb # all', /^torc\.toml, line 1: invalid TOML: .*; write memory = "1gb"$/],
    ['port: 7379', /line 1: invalid TOML: .*; this is YAML, but the file must be TOML: write port = 7379$/],
    ['---\nport: 7379', /line 1: invalid TOML: .*; this is YAML, but the file must be TOML: a line has the form /],
    ['# Redis\nport 6379', /line 2: invalid TOML: .*; this is redis\.conf syntax, .*: write port = 6379$/],
    ['maxclients 20', /; this is redis\.conf syntax, but the file must be TOML: write max-connections = 20$/],
    ['save 900 1', /; this is redis\.conf syntax, but the file must be TOML: a line has the form /],
    ['{ "port": 7379 }', /; this is JSON, but the file must be TOML: a line has the form /],
    ['export TORC_PORT=7379', /line 1: .*; this is shell syntax, but the file must be TOML: write port = 7379$/],
    ['$env:TORC_MEMORY = 2gb', /this is shell syntax, but the file must be TOML: write memory = "2gb"$/],
    ['set NOTHING=1', /line 1: .*; this is redis\.conf syntax/],
    ['; mine\nport = 1', /line 1: invalid TOML: .*; a comment begins with #: /],
    ['memory = “2gb”', /; write memory = "2gb"$/],
    ['port\u00A0= 7379', /; the line contains a Unicode space that TOML does not allow: write port = 7379$/],
    ['port = 7379;', /; write port = 7379$/],
    ['port = 07379', /; write port = 7379$/],
    ['salvage = yes', /; write salvage = true$/],
    ['TORC_LOG_LEVEL=WARN', /; write log-level = "warn"$/],
    ['data = /var/lib/torc', /; write data = "\/var\/lib\/torc"$/],
    ['data = "C:\\data"', /; write data = "C:\\\\data"$/],
    [
      'data = "C:\\torc"',
      /line 1: invalid value .* for data: .* a control character; in a TOML file, write \\ as \\\\\.$/,
    ],
    ['port = 1\nport = 2', /^torc\.toml, line 2: invalid TOML: [^;]*$/],
    ['maxConnections = 5', /unknown setting maxConnections; did you mean max-connections\?$/],
    ['TORC_PORT = 5', /unknown setting TORC_PORT; did you mean port\?$/],
    ['data = "/d\ufffd"', /line 1: data contains invalid UTF-8: save the file as UTF-8$/],
    ['salvage = "perhaps"', /line 1: invalid value "perhaps" for salvage: expected true or false\.$/],
    ['salvage = []', /line 1: salvage must be true or false$/],
    ['data = 5', /line 1: data must be a string, in quotes$/],
    ['port = 99999', /^torc\.toml, line 1: invalid value "99999" for port: expected an integer from 0 to 65535\.$/],
  ] as const) {
    test(`${JSON.stringify(file)} is rejected with the position of the error or a suggested fix`, () => {
      const [first = '', ...others] = problemsOf(() => resolved({ file }));
      assert.match(first, problem);
      assert.deepEqual(others, []);
    });
  }

  test('reports all invalid settings at once', () => {
    assert.equal(problemsOf(() => resolved({ file: 'nix = 1\nport = true\nnode = 7' })).length, 3);
    assert.equal(problemsOf(() => resolved({ file: 'port = 99999', environment: { TORC_MEMORY: '1.5' } })).length, 2);
  });
});

test('the output of --print-config, used as a --config file, gives the same options', () => {
  for (const places of [
    {},
    { flags: { memory: '3gb', data: '/a "b"\\c', salvage: 'true' } },
    { flags: { node: 'n2', peers: PEERS, bootstrap: 'true' } },
    { flags: { join: '127.0.0.1:7379', advertise: '127.0.0.2' } },
  ]) {
    const before = plan(places);
    const after = plan({ file: formatEffectiveConfig(START_SETTINGS, before.resolved) });
    const shown = ({ start }: StartPlan): object => {
      const { host, advertise, bind = [advertise?.host ?? host] } = start.options;
      return {
        ...start,
        options: { ...start.options, logger: undefined, logOutput: undefined, port: 0, host: '', bind },
      };
    };
    assert.deepEqual(shown(after), shown(before));
  }
});

test('a member takes its port from --peers, and rejects a different port in --port or the config file', () => {
  const ring = { node: 'n1', peers: PEERS };
  const { resolved: found, start } = plan({ flags: ring, environment: { TORC_PORT: '5' } });
  assert.ok(start.options.peering !== undefined);
  assert.equal(found.find(({ setting }) => setting.name === 'port')?.text, '7001');
  assert.match(
    problemsOf(() => plan({ flags: { ...ring, port: '5' } })).join(),
    /^--port: the port conflicts with --peers/,
  );
  assert.match(
    problemsOf(() => plan({ flags: ring, file: 'port = 5' })).join(),
    /^torc\.toml, line 1: the port conflicts with --peers/,
  );
  assert.match(problemsOf(() => plan({ flags: { node: 'n1' } })).join(), /needs --node and --peers/);
  assert.match(problemsOf(() => plan({ flags: { ...ring, node: 'n3' } })).join(), /does not include this node, n3/);
  assert.match(problemsOf(() => plan({ flags: { bind: '0.0.0.0' } })).join(), /clients need no password/);
});

test('"off", in upper or lower case, disables --latency-budget and --spare-after', () => {
  const { options } = resolved({ flags: { 'latency-budget': 'OFF', 'spare-after': 'Off' } });
  assert.deepEqual([options.latencyBudgetMs, options.spareAfterMs], [0, Number.POSITIVE_INFINITY]);
});
