/** The errors of `open` and `cluster` are `TorcError`s that name the library's options, and never a server's flags. */
import assert from 'node:assert/strict';
import { cpSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { after, test } from 'node:test';
import { cluster, type ClusterOptions, open, type OpenOptions, TorcError, type TorcErrorCode } from 'torc';
import { connect as connectStore } from 'torc/client';

const root = mkdtempSync(join(tmpdir(), 'torc-messages-'));
after(() => rmSync(root, { recursive: true }));

const TOO_LONG = Buffer.alloc(16 * 1024 * 1024 + 1);

function fails(call: Promise<unknown>, code: TorcErrorCode, message: RegExp): Promise<void> {
  return assert.rejects(call, (error: unknown) => {
    assert.ok(error instanceof TorcError, String(error));
    assert.match(error.message, message);
    assert.doesNotMatch(error.message, /--[a-z]|torc (db|start)/);
    return error.code === code;
  });
}

function damageLog(directory: string): void {
  const path = join(directory, readdirSync(directory).find((name) => name.startsWith('log-')) as string);
  const bytes = readFileSync(path);
  writeFileSync(path, bytes.fill(0xff, 100, 104));
}

test('a directory that is open already is reported as open in this process, or in the other one', async () => {
  const directory = join(root, 'twice');
  await using _store = await open(directory);
  await fails(open(directory), 'io', /twice: is in use by this process: share the store.* hot reload.*globalThis/);

  const other = join(root, 'other');
  await (await open(other)).close();
  const lock = { pid: process.ppid, startTime: '', bootId: '', nonce: 'other' };
  writeFileSync(join(other, 'LOCK'), JSON.stringify(lock));
  await fails(open(other), 'io', new RegExp(`in use by process ${process.ppid}: .* use connect\\(\\)`));
});

test('invalid options are rejected by name, before the directory is created', async () => {
  const directory = join(root, 'never');
  const invalid = { memoryBytes: '1gb', memtableBytes: Number.NaN, timeoutMs: 0, salvage: 'no', buckets: 'one' };
  for (const [name, value] of Object.entries(invalid))
    await fails(open(directory, { [name]: value }), 'invalid', new RegExp(`the option ${name} (of open )?must`));
  const buckets = [{ name: 'sets', db: 1, conflict: 'sibling' }];
  await fails(open(directory, { buckets } as OpenOptions), 'invalid', /latest or siblings/);
  await fails(open(''), 'invalid', /the directory must be a path/);
  await fails(cluster(undefined as unknown as ClusterOptions), 'invalid', /the option nodes must/);
  await fails(cluster({ nodes: 1, directory, timeoutMs: -1 }), 'invalid', /the option timeoutMs must/);
  await fails(cluster({ nodes: 1, directory, dcs: ['a b'] }), 'invalid', /"a b" is not a valid/);
  assert.ok(!existsSync(directory));
});

test('a path that looks like something else is refused', async (t) => {
  const previous = process.cwd();
  process.chdir(mkdtempSync(join(root, 'paths-')));
  t.after(() => process.chdir(previous));
  for (const path of ['tenant:42', '2027-01-02T10:30', './redis:6379']) await (await open(path)).close();

  for (const [paths, remedy] of [
    [['redis://app:secret@localhost', 'localhost:1', '[::1]:1', ':7379'], /^(?!.*secret).*call connect\(\)/],
    [['file:data'], /fileURLToPath/],
    [[':memory:', 'memory://'], /omit the directory/],
    [['~/data'], /homedir/],
  ] as const) {
    for (const path of paths) await fails(open(path), 'invalid', remedy);
  }
  await fails(cluster({ nodes: 1, directory: '~/ring' }), 'invalid', /start it with \.\//);
  assert.equal(readdirSync('.').length, 3);

  for (const [paths, remedy] of [
    [[new URL('redis://localhost')], /call connect\(\)/],
    [[new URL(`file://${root}`)], /fileURLToPath/],
    [[7379, ['data'], 'a\0b'], /must be a path/],
  ] as const) {
    for (const directory of paths as readonly unknown[] as readonly string[]) {
      await fails(open(directory), 'invalid', remedy);
      await fails(
        cluster({ nodes: 1, directory }),
        'invalid',
        /the option directory of cluster must be a string|must be a path/,
      );
    }
  }
});

test('connect takes a zone of null as no zone', async () => {
  await using server = await open();
  await using store = await connectStore({ url: (await server.listen()).url, zone: null } as object);
  await store.put('key', 'value');
});

test('each entry point refuses an unknown option', async () => {
  await fails(open({ buckets: [{ name: 'sets', db: 1, siblings: true }] } as object), 'invalid', /"siblings"/);
  await using store = await open();
  await fails(store.listen({ password: 'secret' } as object), 'invalid', /"password"/);
  await fails(cluster({ nodes: 1, dir: root } as ClusterOptions), 'invalid', /"dir".*directory/);
  await using ring = await cluster({ nodes: 1 });
  await fails((ring as Pick<typeof store, 'listen'>).listen({ port: 1 }), 'invalid', /takes no arguments/);
});

test('null selects the default timeout and conflict rule', async () => {
  const options = JSON.parse('{"timeoutMs":null,"buckets":[{"name":"sets","db":1,"conflict":null}]}') as OpenOptions;
  await using store = await open(join(root, 'nulls'), options);
  await store.bucket('sets').put('k', 'v');
});

test('sizes of zero or less are refused', async () => {
  await fails(open(join(root, 'small'), { memoryBytes: -1 }), 'invalid', /memoryBytes .* above 0/);
  await fails(open(join(root, 'small'), { memtableBytes: 0 }), 'invalid', /memtableBytes .* above 0/);
});

test('a path that names a file is explained', async () => {
  const file = join(root, 'file');
  writeFileSync(file, '');
  await fails(open(file), 'io', /^cannot open \S+: the path names a file/);
  await fails(cluster({ nodes: 1, directory: file }), 'io', /the path names a file/);
});

test('the errors of a running store name its options', async () => {
  await using store = await open(join(root, 'limits'), { maxmemoryBytes: 100 });
  await fails(store.put('k', TOO_LONG), 'invalid', /at most 16777216 bytes/);
  await store.put('k', Buffer.alloc(1000));
  await fails(store.put('more', 'v'), 'full', /raise the option maxmemoryBytes/);

  const { host, port } = await store.listen();
  const reply = await text(connect(port, host).end('*1\r\n$20000000\r\n'));
  assert.match(reply, /exceeds the fixed limit of an embedded store/);
  await using second = await open(join(root, 'second'));
  await fails(second.listen({ port }), 'io', /it is in use .* the option port/);
});

test('damage is reported with the option that opens the directory again', async () => {
  const directory = join(root, 'damaged');
  {
    await using store = await open(directory);
    await store.put('k', 'v');
  }
  damageLog(directory);
  await fails(open(directory), 'damaged', /^cannot open \S+damaged: log-\d+ is damaged .* the option salvage/);
  await (await open(directory, { salvage: true })).close();
});

test("the errors of a cluster's directory say how to reopen it, and the advice for damage works", async () => {
  const directory = join(root, 'ring');
  const options = { nodes: 3, directory, sharded: [0] };
  {
    await using ring = await cluster(options);
    await ring.store.put('k', 'v');
    await fails(cluster(options), 'io', /is in use by this process/);
    await fails(ring.store.put('k', TOO_LONG), 'invalid', /at most 16777216 bytes/);
    const keys = Array.from({ length: 3 }, (_, at) => `{slot}${at}`);
    const script = "for i = 1, 3 do redis.call('SETRANGE', KEYS[i], 0, ARGV[1]) end";
    const tooMuch = ring.store.eval(script, { keys: [...keys, 'other'], args: [Buffer.alloc(7 * 1024 * 1024)] });
    await fails(tooMuch, 'script', /the option unsharded: \[0\]/);
  }
  await fails(open(join(directory, 'n1')), 'invalid', /Reopen it with cluster\(\)/);
  await fails(cluster({ ...options, nodes: 4 }), 'invalid', /the option nodes must be 3/);
  assert.deepEqual(readdirSync(directory).sort(), ['n1', 'n2', 'n3']);

  const renamed = join(root, 'renamed');
  cpSync(join(directory, 'n2'), join(renamed, 'n1'), { recursive: true });
  await fails(cluster({ ...options, directory: renamed }), 'invalid', /belongs to node n2, not to n1: each sub/);

  damageLog(join(directory, 'n1'));
  await fails(cluster(options), 'damaged', /^cannot open \S+n1: .* remove this node's directory/);
  rmSync(join(directory, 'n1'), { recursive: true });
  await using ring = await cluster(options);
  assert.equal(String(await ring.store.get('k', { level: 'strict' })), 'v');
});
