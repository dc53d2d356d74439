/** How a redis.conf and the flags of redis-server become settings: syntax, includes, precedence and messages. */
import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { after, describe, test } from 'node:test';
import { loadUsersReadOnly } from '@torc/server/open-users';
import { MAX_CONFIGURABLE_VALUE_BYTES } from '@torc/server/serve-defaults';
import { readStartConfig, type StartConfig, startCommand } from '../../src/commands/start.ts';
import { checkRedisDataFiles } from '../../src/redis-conf/data-files.ts';
import { DIRECTIVE_ROWS, DIRECTIVES, namesOf } from '../../src/redis-conf/directives.ts';
import { formatEffectiveConfig } from '../../src/settings/effective-config.ts';
import { SettingsError } from '../../src/settings/settings-error.ts';
import { ALL_SETTINGS, START_SETTINGS } from '../../src/settings/start-settings.ts';

const root = mkdtempSync(join(tmpdir(), 'torc-conf-'));
after(() => rmSync(root, { recursive: true }));

function write(name: string, content: string | Buffer): string {
  const path = join(root, name);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, content);
  return path;
}

function configOf(args: readonly string[], environment: Readonly<Record<string, string>> = {}): StartConfig {
  const command = startCommand();
  const { operands, unknown } = command.parseOptions([...args]);
  assert.deepEqual([unknown, operands.slice(1)], [[], []]);
  return readStartConfig(command, operands[0], environment);
}

function fromFile(text: string | Buffer, ...flags: readonly string[]): StartConfig {
  return configOf([write('redis.conf', text), ...flags]);
}

function optionsOf(text: string | Buffer, ...flags: readonly string[]): StartConfig['plan']['start']['options'] {
  return fromFile(text, ...flags).plan.start.options;
}

function problemsOf(work: () => unknown): string {
  try {
    work();
  } catch (error) {
    assert.ok(error instanceof SettingsError, String(error));
    return error.message.replaceAll(`${root}/`, '');
  }
  return assert.fail('the configuration was accepted');
}

test('each directive has one row, and each applied one names a setting', () => {
  assert.equal(DIRECTIVE_ROWS.flatMap(namesOf).length, DIRECTIVES.size);
  for (const row of DIRECTIVE_ROWS.filter((one) => one.treatment === 'applied'))
    assert.ok(
      ALL_SETTINGS.some(({ name }) => name === row.setting),
      row.setting,
    );
});

test('a directive that has the name of a setting is applied', () => {
  for (const { name } of ALL_SETTINGS) assert.equal(DIRECTIVES.get(name)?.treatment ?? 'applied', 'applied', name);
});

test('availability-zone sets the zone, unless its name is invalid or the node has a rack', () => {
  assert.equal(optionsOf('availability-zone eu-west-1a').zone, 'eu-west-1a');
  assert.equal(optionsOf('availability-zone ""').zone, undefined);
  assert.equal(optionsOf('bind 127.0.0.1\navailability-zone a', '--standby', '--rack', 'r').zone, undefined);
  const member = ['--node', 'n1', '--peers', 'n1=127.0.0.1:17379/rack=r'];
  assert.equal(optionsOf('bind 127.0.0.1\navailability-zone a', ...member).zone, undefined);
  assert.match(fromFile('availability-zone "a b"').warnings.join(), /availability-zone: ignored/);
});

describe('the syntax', () => {
  for (const [line, password] of [
    [String.raw`requirepass "a b\x41\"\\\t#"`, 'a bA"\\\t#'],
    [String.raw`requirepass 'it\'s \n'`, String.raw`it's \n`],
    [String.raw`requirepass "\xc3\xa9"`, 'é'],
    ['\tRequirePass  #é  ', '#é'],
    ['requirepass " a "', ' a '],
    ['requirepass a\nrequirepass ""', undefined],
  ] as const) {
    test(`${JSON.stringify(line)} sets the password ${JSON.stringify(password)}`, () => {
      assert.equal(optionsOf(line).requirepass, password);
    });
  }

  test('a byte-order mark, UTF-16, any line ends and Latin-1 comments are accepted', () => {
    const text = '\uFEFF# é\r\n\r\n  # "\rport 7000\r\n';
    for (const bytes of [text, Buffer.from(text, 'utf16le'), Buffer.from(text.slice(1), 'latin1')])
      assert.equal(optionsOf(bytes).port, 7000);
  });

  test("sizes have Redis's units, and one above Torc's maximum is lowered with a warning", () => {
    assert.equal(optionsOf('proto-max-bulk-len 2M').maxValueBytes, 2_000_000);
    assert.equal(optionsOf('proto-max-bulk-len 2Mb').maxValueBytes, 2 * 1024 * 1024);
    const { maxmemoryBytes, maxmemoryPolicy } = optionsOf('maxmemory 1G\nmaxmemory-policy AllKeys-LRU');
    assert.deepEqual([maxmemoryBytes, maxmemoryPolicy], [1e9, 'allkeys-lru']);
    const { plan, warnings } = fromFile('bind 127.0.0.1\nproto-max-bulk-len 4gb');
    assert.equal(plan.start.options.maxValueBytes, MAX_CONFIGURABLE_VALUE_BYTES);
    assert.match(warnings.join(), /line 2: proto-max-bulk-len: lowered to Torc's maximum/);
  });

  test('the last line wins, also among aliases, and each ignored directive is reported once', () => {
    const { plan, redis } = fromFile(
      'busy-reply-threshold 1\nlua-time-limit 2\nsave 900 1\nsave 300 10\nreplicaof a 1\nreplicaof NO ONE',
    );
    assert.equal(plan.start.options['busy-reply-threshold'], 2);
    assert.deepEqual([...redis.ignored.keys()], ['save', 'replicaof']);
  });

  test('include reads files in place, expands wildcards in order, and follows dir', () => {
    write('etc/conf.d/b.conf', 'maxclients 2');
    write('etc/conf.d/a.conf', 'maxclients 1\ntimeout 1\nport 1');
    write('etc/conf.d/.hidden.conf', 'nonsense');
    const options = optionsOf(`timeout 9\ndir ${root}/etc\ninclude c*/*.conf\ninclude none/*.conf\nport 3`);
    assert.deepEqual([options.maxConnections, options.timeout, options.port], [2, 1, 3]);
  });

  test('relative paths are resolved against the last dir, even a later one', () => {
    const { plan } = fromFile(`pidfile a.pid\nunixsocket a.sock\nlogfile ""\ndir ${root}\ndir sub`);
    assert.deepEqual(
      [plan.process.pidFile, plan.start.options.unixSocket, plan.process.logFile, plan.start.options.dataDirectory],
      [`${root}/sub/a.pid`, `${root}/sub/a.sock`, undefined, `${root}/sub`],
    );
  });
});

describe('an error names the place, and never shows a password', () => {
  for (const [text, problem] of [
    ['\nmaxclient 5', /^redis\.conf, line 2: unknown directive maxclient; did you mean maxclients\?$/],
    ['memory 2gb', /memory is a setting of Torc, not a directive of Redis: use the flag --memory/],
    ['port = 7379', /a TOML file needs --config/],
    ['port 7379 # mine', /move the comment to a line of its own/],
    ['port many', /line 1: invalid value "many" for port/],
    ['port 0', /port 0 leaves nothing to listen on/],
    ['loglevel constructor', /loglevel: expected one of debug, verbose/],
    ['requirepass=secret', /requirepass must be followed by an ordinary space/],
    ['requirepass\u00A0secret', /requirepass must be followed by an ordinary space/],
    ['requirepass my secret', /requirepass takes one value: put quotes around spaces/],
    ['requirepass "secret', /line 1: unbalanced quotes/],
    [String.raw`requirepass "secret\xff"`, /not valid UTF-8/],
    ['appendonly yes requirepass secret', /appendonly takes one value/],
    ['user a on secret', /line 1: rule 2 of a: Syntax error/],
    ['user a on "~a allkeys"', /only a password or a selector of a user may contain spaces/],
    ['user a on >secret\nuser a off', /line 2: duplicate user a/],
    ['user a on >secret\naclfile users.acl', /both aclfile and users/],
    [`include ${root}/missing.conf`, /^redis\.conf, line 1: missing\.conf: there is no such file$/],
    [`include ${root}/redis.conf`, /redis\.conf includes itself/],
    [`unixsocket /${'a'.repeat(108)}`, /at most 10\d bytes/],
    ['unixsocketperm 778', /expected an octal mode/],
    ['bind 0.0.0.0', /clients need no password/],
    ['bind -192.0.2.1', /at least one address of this machine/],
    ['tls-protocols TLSv1.1', /expected TLSv1\.2, TLSv1\.3 or both/],
    ['tls-ciphers NOTHING', /expected ciphers of this TLS version/],
    ['tls-ciphersuites TLS_NOTHING', /expected ciphers of this TLS version/],
    ['replicaof db1 6379', /replicaof is not supported: .*--join.*torc import --follow/],
    ['rename-command CONFIG secret', /rename-command is not supported with a new name: .*ACL rule/],
    ['rename-command FLUSHAL ""', /line 1: cannot disable FLUSHAL: there is no such command/],
    ['rename-command config|set ""', /there is no such command/],
    ['save 900', /invalid arguments for save/],
    ['replicaof a 1 requirepass secret\nreplicaof no one', /line 1: .*two lines were joined/],
    ['loadmodule rejson.so', /loadmodule is not supported/],
    ['cluster-enabled yes', /cannot be part of a Redis Cluster/],
    ['databases 17', /Torc has 16 databases/],
    ['min-replicas-to-write 1', /a write needs a majority/],
    ['tls-key-file-pass secret', /decrypt the key/],
    ['unixsocketgroup wheel', /set-group-ID/],
    ['x\n'.repeat(100), /line 20: unknown directive x[^\n]*\nand 80 more$/],
  ] as const) {
    test(JSON.stringify(text.slice(0, 40).replace(root, '')), () => {
      const problems = problemsOf(() => fromFile(text));
      assert.match(problems, problem);
      assert.doesNotMatch(problems, /secret/);
    });
  }

  test('supervised is refused only if a supervisor would wait', () => {
    const file = write('redis.conf', 'supervised auto');
    assert.ok(configOf([file]).redis.ignored.has('supervised'));
    assert.match(
      problemsOf(() => configOf([file], { NOTIFY_SOCKET: join(root, 'notify') })),
      /Type=exec/,
    );
  });
});

describe('a line that is joined to the next one is refused', () => {
  for (const line of [
    'save 900 1',
    'save "900 1 300 10"',
    'save ""',
    'bind 127.0.0.1',
    'bind 127.0.0.1 -::1',
    'client-output-buffer-limit pubsub 32MB 8mb 60',
    'latency-tracking-info-percentiles 50 99.9',
    'oom-score-adj-values 0 -200 800',
    'rdma-bind 127.0.0.1',
    'rename-command KEYS ""',
    'replicaof no one',
    'slaveof no one',
    'shutdown-on-sigint nosave now',
    'shutdown-on-sigterm default',
    'user app on >a ~*',
  ]) {
    test(line, () => {
      assert.equal(optionsOf(`${line}\nrequirepass secret`).requirepass, 'secret');
      for (const gap of [' ', '']) {
        const problems = problemsOf(() => fromFile(`protected-mode no\n${line}${gap}requirepass secret`));
        assert.match(problems, /^redis\.conf, line 2: /);
        assert.doesNotMatch(problems, /secret/);
      }
    });
  }
});

test('rename-command with an empty name disables commands, including those that only Redis has', () => {
  const options = optionsOf(`rename-command FLUSHALL ""\nrename-command psync ''`, '--rename-command', 'Keys', '');
  assert.deepEqual(options.disabledCommands, ['flushall', 'psync', 'keys']);
});

test('the disabled commands of all sources add up', () => {
  const files = [
    write('redis.conf', 'rename-command KEYS ""'),
    '--config',
    write('torc.toml', 'disable-commands = ["save"]'),
  ];
  const disabledBy = (flags: readonly string[], environment = {}): string | undefined =>
    configOf([...files, ...flags], environment)
      .plan.start.options.disabledCommands?.toSorted()
      .join();
  assert.equal(disabledBy([]), 'keys,save');
  assert.equal(disabledBy(['--disable-commands', 'eval', '--disable-commands', 'sort']), 'eval,keys,save,sort');
  assert.equal(disabledBy(['--rename-command', 'eval', ''], { TORC_DISABLE_COMMANDS: 'sort' }), 'eval,keys,save,sort');
});

test('a missing dir causes a warning, as do directives that keep the data of Redis off the disk', () => {
  const warningsOf = (text: string, ...flags: string[]): string =>
    fromFile(`bind 127.0.0.1\n${text}`, ...flags).warnings.join();
  assert.match(warningsOf(`dir ${root}/typo`), /typo does not exist, .* WITHOUT DATA/);
  assert.match(warningsOf('', '--dir', `${root}/typo`), /typo does not exist/);
  assert.match(warningsOf('save ""'), /does not keep data off the disk/);
  assert.match(warningsOf('save 60 1', '--save', '--appendonly', 'no'), /does not keep data off the disk/);
  for (const text of [`dir ${root}`, 'save ""\nsave 60 1', 'save ""\nappendonly yes'])
    assert.equal(warningsOf(text), '');
});

describe('flags', () => {
  test('take several words, an empty word, or their value in the same argument', () => {
    const words = ['--save', '60', '1', '--save', '', '--appendonly', 'yes', '--maxclients=5', '--timeout 7'];
    const more = ['--bind', '127.0.0.1', '127.0.0.2', '-192.0.2.1', '--enable-debug-command', 'yes', '--DIR', root];
    const { plan, redis } = configOf([...words, ...more]);
    const { maxConnections, timeout, bind, debugCommand, dataDirectory, port } = plan.start.options;
    assert.deepEqual(
      [maxConnections, timeout, bind, debugCommand, dataDirectory, port],
      [5, 7, ['127.0.0.1', '127.0.0.2'], true, root, 7379],
    );
    assert.deepEqual([...redis.ignored.keys()], ['save', 'appendonly']);
  });

  test('are not split at a non-breaking space', () => {
    assert.deepEqual(startCommand().parseOptions(['--port\u00A07000']).unknown, ['--port\u00A07000']);
  });

  test('may come before the file', () => {
    assert.equal(configOf(['--save', '60', '1', write('redis.conf', 'port 7000')]).plan.start.options.port, 7000);
  });

  test("keep Torc's meaning where both programs have them", () => {
    const options = optionsOf('port 7000\ncluster-enabled no', '--port', '0', '--cluster-enabled', 'yes');
    assert.deepEqual([options.port, options.isPortClosed, options.clusterEnabled], [0, false, true]);
  });

  test('with a password are accepted with a warning, whatever the password looks like', () => {
    const { plan, warnings } = configOf(['--requirepass', '--save']);
    assert.equal(plan.start.options.requirepass, '--save');
    assert.match(warnings.join(), /other users can see --requirepass in ps/);
  });

  test('that are misspelled or lack a value are rejected', () => {
    assert.match(
      problemsOf(() => configOf(['--apendonly', 'yes'])),
      /did you mean appendonly\?/,
    );
    assert.match(
      problemsOf(() => configOf(['--dir', '--save', ''])),
      /^--dir: dir takes one value$/,
    );
    assert.deepEqual(startCommand().parseOptions(['--memroy', '1']).unknown, ['--memroy', '1']);
  });

  test('override the environment, which overrides redis.conf, which overrides the TOML file', () => {
    const toml = ['--config', write('torc.toml', 'max-connections = 1')];
    const conf = write('redis.conf', 'maxclients 2');
    const environment = { TORC_MAX_CONNECTIONS: '3' };
    const configs = [
      configOf(toml),
      configOf([conf, ...toml]),
      configOf([conf, ...toml], environment),
      configOf([conf, ...toml, '--maxclients', '4'], environment),
      configOf([conf, ...toml, '--max-connections', '5', '--maxclients', '4'], environment),
    ];
    assert.deepEqual(
      configs.map(({ plan }) => plan.start.options.maxConnections),
      [1, 2, 3, 4, 5],
    );
  });
});

describe('without port and bind, a redis.conf means port 6379', () => {
  test('on loopback, with a warning, unless every user has a password', () => {
    for (const text of ['', 'user a on >p', 'requirepass p\nuser a on nopass']) {
      const { plan, warnings } = fromFile(text);
      const { port, host, bind } = plan.start.options;
      assert.deepEqual([port, host, bind], [6379, '127.0.0.1', undefined]);
      assert.match(warnings.join(), /listens on loopback only/);
    }
  });

  test('on loopback with --insecure, which only skips a check', () => {
    assert.equal(optionsOf('protected-mode yes', '--insecure').bind, undefined);
  });

  test('on all addresses with a password', () => {
    for (const text of ['requirepass p', 'user default off\nuser a on >p']) {
      const { plan, warnings } = fromFile(text);
      assert.deepEqual([plan.start.options.bind?.[0], warnings], ['0.0.0.0', []]);
    }
  });

  test('on all addresses with protected-mode no, which does not exempt peers', () => {
    const { plan, warnings } = fromFile('protected-mode no');
    assert.equal(plan.start.options.bind?.[0], '0.0.0.0');
    assert.match(warnings.join(), /anyone who can reach this node/);
    const member = (): unknown => fromFile('protected-mode no\nbind 192.0.2.1', '--standby');
    assert.match(problemsOf(member), /peers are not authenticated/);
  });
});

describe('the password of the default user', () => {
  const image = { TORC_USE_REDIS_PASSWORD: '1', REDIS_PASSWORD: 'variable' };

  function accepted({ plan }: StartConfig): readonly string[] {
    const users = loadUsersReadOnly({ ...plan.start.options, dataDirectory: root });
    return ['old', 'new', 'variable'].filter((password) => users.authenticate('default', Buffer.from(password)));
  }

  test('comes from its user line or the ACL file rather than from requirepass, as in Redis', () => {
    for (const line of ['user default on >new', `aclfile ${write('new.acl', 'user default on >new')}`]) {
      const config = fromFile(`requirepass old\n${line}`);
      assert.deepEqual(accepted(config), ['new']);
      assert.match(config.warnings.join(), /line 1: requirepass is ignored/);
    }
    assert.deepEqual(fromFile('requirepass new\nuser default on >new').warnings, []);
  });

  test("comes from its rules rather than from --requirepass on Redis's command line", () => {
    for (const args of [
      [write('redis.conf', 'user default on >new')],
      [write('empty.conf', ''), '--aclfile', write('new.acl', 'user default on >new')],
      ['--user', 'default', 'on', '>new'],
    ]) {
      const config = configOf([...args, '--requirepass', 'old']);
      assert.deepEqual(accepted(config), ['new']);
      assert.match(config.warnings.join(), /--requirepass: requirepass is ignored/);
    }
    assert.deepEqual(accepted(fromFile('user default on nopass', '--requirepass', 'old')), ['old']);
    assert.equal(optionsOf('user default on >new', '--requirepass', 'new').requirepass, 'new');
  });

  test("causes a warning if one of Torc's own settings replaces it", () => {
    const config = configOf(['--aclfile', write('new.acl', 'user default on >new'), '--requirepass', 'old']);
    assert.deepEqual(accepted(config), ['old']);
    assert.match(config.warnings.join(), /--requirepass replaces the passwords/);
    const file = write('redis.conf', 'user default on >new');
    assert.match(configOf([file], { TORC_USERS: 'user a on >old' }).warnings.join(), /line 1: .*TORC_USERS replaces/);
    assert.doesNotMatch(configOf([file, '--user', 'a', 'on', '>old']).warnings.join(), /replaces/);
  });

  test("comes from requirepass if the users set none, or if it is one of Torc's own settings", () => {
    for (const line of ['user default on nopass', 'user a on >new'])
      assert.deepEqual(accepted(fromFile(`requirepass old\n${line}`)), ['old']);
    const file = write('redis.conf', 'requirepass new\nuser default on >new');
    assert.deepEqual(accepted(configOf([file], { TORC_REQUIREPASS: 'old' })), ['old']);
    assert.deepEqual(accepted(configOf([file, '--requirepass-file', write('password', 'old')])), ['old']);
  });

  test('comes from REDIS_PASSWORD or its file only in the image, and only if no setting gives one', () => {
    assert.equal(configOf([], { REDIS_PASSWORD: 'variable' }).plan.start.options.requirepass, undefined);
    assert.deepEqual(accepted(configOf([], image)), ['variable']);
    const withFile = { ...image, REDIS_PASSWORD_FILE: write('password', 'old\n') };
    assert.deepEqual(accepted(configOf([], withFile)), ['old']);
    for (const args of [
      ['--aclfile', write('new.acl', 'user default on >new')],
      ['--config', write('torc.toml', 'requirepass = "new"')],
      [write('redis.conf', 'requirepass new')],
    ]) {
      for (const environment of [image, withFile]) assert.deepEqual(accepted(configOf(args, environment)), ['new']);
    }
    const missing = { ...image, REDIS_PASSWORD_FILE: join(root, 'missing') };
    assert.match(
      problemsOf(() => configOf([], missing)),
      /^REDIS_PASSWORD_FILE: .*no such file/,
    );
  });

  test("from REDIS_PASSWORD opens other addresses only with Redis's command line", () => {
    const { plan, warnings } = configOf([], image);
    assert.deepEqual([plan.start.options.port, plan.start.options.bind], [7379, undefined]);
    assert.match(warnings.join(), /run the command redis-server/);
    assert.equal(configOf([write('redis.conf', '')], image).plan.start.options.bind?.[0], '0.0.0.0');
  });
});

describe('the output of --print-config', () => {
  function printed(lines: string): readonly string[] {
    const { resolved } = fromFile(`bind 0.0.0.0\nprotected-mode no\n${lines}`).plan;
    const text = formatEffectiveConfig(START_SETTINGS, resolved);
    assert.doesNotMatch(text, /sesame|[\da-f]{64}/);
    return ['--config', write('printed.toml', text)];
  }

  test('starts no node until the hidden password is provided', () => {
    const args = printed('requirepass sesame');
    for (const more of [[], ['--insecure'], ['--requirepass', ''], ['--user', 'app', 'on', '>a']])
      assert.match(
        problemsOf(() => configOf([...args, ...more])),
        /^printed\.toml, line \d+: .* hidden the value of requirepass/,
      );
    for (const environment of [
      { TORC_REQUIREPASS: 'sesame' },
      { TORC_REQUIREPASS_FILE: write('password', 'sesame') },
      { TORC_USE_REDIS_PASSWORD: '1', REDIS_PASSWORD: 'sesame' },
    ]) {
      assert.equal(configOf(args, environment).plan.start.options.requirepass, 'sesame');
    }
  });

  test('starts no node until the hidden users are provided', () => {
    const users = 'user default on >sesame +@read';
    const args = printed(users);
    for (const more of [[], ['--requirepass', 'sesame'], [write('empty.conf', '')]])
      assert.match(
        problemsOf(() => configOf([...args, ...more])),
        /hidden the value of users/,
      );
    assert.equal(configOf(args, { TORC_USERS: users }).plan.start.options.userLines, users);
    assert.deepEqual(configOf([...args, '--aclfile', write('users.acl', users)]).warnings, []);
  });

  test('keeps the other restrictions', () => {
    const file = write('users.acl', 'user default off');
    const args = printed(`aclfile ${file}\nrename-command KEYS ""\nport 0\nunixsocket s\nunixsocketperm 600`);
    const { aclFile, disabledCommands, isPortClosed, unixSocketMode } = configOf(args).plan.start.options;
    assert.deepEqual([aclFile, disabledCommands, isPortClosed, unixSocketMode], [file, ['keys'], true, 0o600]);
  });
});

for (const prefix of ['REDIS', 'VALKEY']) {
  test(`in the image, the ${prefix}_ variables that restrict access are applied or refused`, () => {
    const optionsWith = (suffix: string, value: string): ReturnType<typeof optionsOf> => {
      const environment = { TORC_USE_REDIS_PASSWORD: '1', [`${prefix}_${suffix}`]: value };
      return configOf([write('redis.conf', 'protected-mode no')], environment).plan.start.options;
    };
    const file = write('users.acl', 'user default off');
    assert.equal(optionsWith('PASSWORD', 'sesame').requirepass, 'sesame');
    assert.equal(optionsWith('PASSWORD_FILE', write('password', 'sesame')).requirepass, 'sesame');
    assert.equal(optionsWith('ACLFILE', file).aclFile, file);
    assert.deepEqual(optionsWith('DISABLE_COMMANDS', '"FLUSHDB, KEYS"\r').disabledCommands, ['flushdb', 'keys']);
    assert.deepEqual(optionsWith('ALLOW_REMOTE_CONNECTIONS', 'no').bind, ['127.0.0.1']);
    assert.equal(optionsWith('TLS_ENABLED', 'no').tlsPort, undefined);
    assert.match(
      problemsOf(() => optionsWith('TLS_ENABLED', 'yes')),
      /does not turn on TLS/,
    );
    assert.match(
      problemsOf(() => optionsWith('REPLICATION_MODE', 'slave')),
      /cannot be a replica/,
    );
  });
}

describe("Redis's data files", () => {
  function check(directory: string, ...flags: readonly string[]): string | undefined {
    const { plan, redis } = configOf(['--dir', join(root, directory), ...flags]);
    return checkRedisDataFiles(plan, redis.values, redis.values.get('dir'))?.command.replaceAll(`${root}/`, '');
  }

  test('prevent the first start, under their usual or configured names', () => {
    for (const [index, [file, ...flags]] of [
      ['dump.rdb'],
      ['appendonly.aof'],
      ['appendonlydir/appendonly.aof.manifest'],
      ['cache.rdb', '--dbfilename', 'cache.rdb'],
      ['cache.aof', '--appendfilename', 'cache.aof'],
      ['logs/a', '--appenddirname', 'logs'],
    ].entries()) {
      write(`first-${index}/${file}`, 'data');
      const command = `run: torc import first-${index}/${file?.split('/')[0]} --port 7379`;
      assert.ok(
        problemsOf(() => check(`first-${index}`, ...flags))
          .split('\n')[0]
          ?.endsWith(command),
        command,
      );
    }
  });

  test('only cause a warning with --ignore-redis-files, in a directory that Torc uses, or outside it', () => {
    write('used/dump.rdb', 'data');
    const command = 'torc import used/dump.rdb --port 7379';
    assert.equal(check('used', '--ignore-redis-files'), command);
    assert.equal(check('used', '--data', join(root, 'elsewhere')), command);
    write('used/log-0000000001', '');
    assert.equal(check('used'), command);
  });

  test('are not reported if they are empty', () => {
    write('empty/appendonly.aof', '');
    mkdirSync(join(root, 'empty/appendonlydir'));
    assert.equal(check('empty'), undefined);
  });

  // The files are listed from oldest to newest.
  const aof = 'appendonlydir/appendonly.aof.1.incr.aof';
  for (const [index, [lines, files, chosen, warning]] of (
    [
      ['', [aof, 'dump.rdb'], 'dump.rdb', /^$/],
      ['', ['appendonly.aof', 'dump.rdb'], 'dump.rdb', /^$/],
      ['', ['dump.rdb', aof], 'dump.rdb', /^appendonlydir is newer than dump\.rdb/],
      ['appendonly YES', ['dump.rdb', 'appendonly.aof', aof], 'appendonlydir', /^$/],
      ['appendonly yes', [aof, 'dump.rdb'], 'appendonlydir', /^dump\.rdb is newer than appendonlydir/],
      ['appendonly yes\nappenddirname logs', [aof, 'appendonly.aof'], 'appendonly.aof', /^$/],
      ['dbfilename a.rdb', ['a.rdb', 'dump.rdb'], 'a.rdb', /^dump\.rdb is newer than a\.rdb/],
      ['dbfilename a.rdb', ['dump.rdb'], 'dump.rdb', /^Redis would not load dump\.rdb/],
      ['appendonly yes', ['dump.rdb'], 'dump.rdb', /^Redis would not load dump\.rdb/],
      ['', [aof], 'appendonlydir', /^Redis would not load appendonlydir/],
      ['dir redis', ['dump.rdb', 'redis/dump.rdb'], 'redis/dump.rdb', /^$/],
    ] as const
  ).entries()) {
    test(`${files.join(', ')} with ${JSON.stringify(lines)}: the command names ${chosen}`, () => {
      const directory = join(root, `choice-${index}`);
      for (const [seconds, file] of files.entries()) utimesSync(write(`choice-${index}/${file}`, 'data'), 0, seconds);
      const { plan, redis } = fromFile(`dir ${directory}\n${lines}`, '--data', directory);
      const problems = problemsOf(() => checkRedisDataFiles(plan, redis.values, redis.values.get('dir')));
      const [refusal = '', doubt = ''] = problems.replaceAll(`choice-${index}/`, '').split('\n');
      assert.equal(/torc import (\S+)/.exec(refusal)?.[1], chosen);
      assert.match(doubt, warning);
    });
  }

  test('are imported from the file that Redis would load, with the address of the node', () => {
    for (const name of ['dump.rdb', 'appendonly.aof']) write(`a b/${name}`, 'data');
    assert.equal(
      check('a b', '--ignore-redis-files', '--appendonly', 'yes'),
      "torc import 'a b/appendonly.aof' --port 7379",
    );
    assert.equal(
      check('a b', '--ignore-redis-files', '--appendonly', 'no', '--requirepass', 'secret', '--bind', '127.0.0.2'),
      "TORC_PASSWORD=PASSWORD torc import 'a b/dump.rdb' --host 127.0.0.2 --port 7379",
    );
  });
});
