/** Runs the key commands against a standalone node and against a ring of three processes. */
import assert from 'node:assert/strict';
import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { freePortRange } from '@torc/testkit/processes/free-ports';
import type { ShellResult } from '@torc/testkit/processes/running-torc';
import { InProcessCliSandbox } from '../../support/in-process-cli.ts';

const NODES = ['a standalone node', 'a ring'] as const;

for (const kind of NODES) {
  describe(`key commands on ${kind}`, { timeout: 240_000 }, () => {
    const place = new InProcessCliSandbox();
    let port = 0;
    const sh = (line: string): Promise<ShellResult> => place.sh(line, port);

    before(async () => {
      // The database is sharded, so that scan and del cross partitions.
      port = await (kind === 'a ring' ? place.ring('--sharded', '0', '--partitions', '64') : place.node());
    });
    after(() => place.remove());

    test('put and get preserve bytes exactly, from an argument or a pipe', async () => {
      const put = await sh(
        "printf '\\x00\\xff\\r\\n\\x80 ' | torc put bytes && torc put text 'grüße' && torc put empty ''",
      );
      assert.equal(put.code, 0, put.err);
      assert.match(put.text, kind === 'a ring' ? /^stored on n\d, n\d/ : /^stored\n/);
      assert.deepEqual((await sh('torc get bytes')).out, Buffer.from([0, 255, 13, 10, 128, 32]));
      assert.equal((await sh('torc get text')).text, 'grüße');
      const empty = await sh('torc get empty');
      assert.deepEqual([empty.code, empty.text, empty.err], [0, '', '']);
      const { key, values } = JSON.parse((await sh('torc get bytes --json')).text) as {
        key: string;
        values: unknown[];
      };
      assert.deepEqual([key, values], ['bytes', [{ hex: '00ff0d0a8020' }]]);
    });

    test('a missing key exits with 1, a usage or connection error with 2, and neither prints output', async () => {
      const absent = await sh('torc get nobody');
      assert.deepEqual([absent.code, absent.text, absent.err], [1, '', 'torc: "nobody" has no value\n']);
      const unused = await freePortRange(1);
      const closed = await place.sh('torc get nobody', unused);
      assert.deepEqual([closed.code, closed.text], [2, '']);
      assert.match(
        closed.err,
        new RegExp(`^torc: nothing is listening on 127\\.0\\.0\\.1:${unused}: start a node .*--port\n$`),
      );
      for (const line of [
        'torc get',
        'torc get k --level most',
        'torc put k v --ttl soon',
        'torc get k --hex',
        'torc get k --db 99',
      ]) {
        const wrong = await sh(line);
        assert.deepEqual([wrong.code, wrong.text], [2, ''], line);
        assert.notEqual(wrong.err, '', line);
      }
    });

    test('del reports the keys that did not exist', async () => {
      await sh('torc put one 1 && torc put two 2');
      const both = await sh('torc del one three two');
      assert.deepEqual([both.code, both.text, both.err], [1, 'deleted 2 keys\n', 'torc: "three" does not exist\n']);
      assert.equal((await sh('torc get one')).code, 1);
    });

    test('scan --hex lists binary keys, and del --hex deletes them', async () => {
      const made =
        "torc put scan:a 1 && torc put 'scan:b c' 1 && torc put --hex 7363616e3a00ff0a 1 && torc put other 1";
      assert.equal((await sh(made)).code, 0);
      const keys = async (flags: string): Promise<string[]> =>
        (await sh(`torc scan ${flags}`)).text.trim().split('\n').sort();
      assert.deepEqual(await keys('--prefix scan: --hex'), ['7363616e3a00ff0a', '7363616e3a61', '7363616e3a622063']);
      assert.deepEqual(await keys("--match 'scan:[ab]*' --json"), ['{"key":"scan:a"}', '{"key":"scan:b c"}']);
      assert.deepEqual(await keys('--prefix scan: --count'), ['3']);
      assert.equal((await keys('--limit 2')).length, 2);
      const gone = await sh('torc scan --prefix scan: --hex | xargs torc del --hex && torc scan --prefix scan:');
      assert.deepEqual([gone.code, gone.text], [1, 'deleted 3 keys\n'], gone.err);
      // A key that is not UTF-8 is rejected, because decoding the argument would turn it into a different key.
      const broken = await sh("torc get $'\\xff'");
      assert.equal(broken.code, 2);
      assert.match(broken.err, /pass it in hexadecimal with --hex/);
    });

    test('a value written with --ttl expires after that time', async () => {
      assert.equal((await sh('torc put brief x --ttl 1ms')).code, 0);
      assert.equal((await sh('torc get brief')).code, 1);
      assert.equal((await sh('torc put long x --ttl 1d && torc get long')).code, 0);
    });

    test('torc info prints a section as text or JSON, and torc explain shows how a key is read', async () => {
      assert.match((await sh('torc info torc')).text, /^# Torc\ntorc_boot:1\n/);
      const { server } = JSON.parse((await sh('torc info server --json')).text) as { server: { tcp_port: string } };
      assert.equal(server.tcp_port, String(port));
      const none = await sh('torc info nix');
      assert.equal(none.code, 1);
      assert.match(none.err, /unknown section nix; the sections are server, .*torc/);
      await sh(kind === 'a ring' ? 'torc put why x --level all' : 'torc put why x');
      assert.match((await sh('torc explain why')).text, /^key: database 0.*\n(.*\n)*.*durable: yes/);
    });

    test('writes with the same --context create siblings, and a --level above the replica count fails', async () => {
      await versions(sh);
      const put = await sh('torc put k v --level 4');
      assert.equal(put.code, 1);
      assert.match(put.err, /requires 4 replicas/);
      assert.equal((await sh('torc explain k --level one')).code, 0);
    });

    if (kind === 'a ring') return;

    test('torc put rejects invalid UTF-8 as an argument, and accepts it on standard input', async () => {
      const refused = await sh("torc put latin $'caf\\xe9'");
      assert.equal(refused.code, 2);
      assert.match(refused.err, /pass it on standard input/);
      assert.equal((await sh('torc get latin')).code, 1, 'nothing was stored');
      await sh("printf 'caf\\xe9' | torc put latin");
      assert.equal((await sh('torc get latin')).out.toString('hex'), '636166e9');
    });

    test('torc get fails if the output file has no room for the whole value', async () => {
      assert.equal((await sh('head -c 1000000 /dev/urandom | tee whole | torc put large')).code, 0);
      // Simulates a disk with 100 KiB free: the first write is short, and the next one fails.
      const { code, err } = await sh("trap '' XFSZ; ulimit -f 100; torc get large > part");
      assert.equal(statSync(join(place.folder, 'part')).size, 102_400);
      assert.equal(code, 1, 'a tenth of the value was written');
      assert.match(err, /^torc: standard output cannot be written/);
      assert.equal((await sh('torc get large > all')).code, 0);
      assert.ok(readFileSync(join(place.folder, 'all')).equals(readFileSync(join(place.folder, 'whole'))));
    });
  });
}

/** Two writes with the same context create two versions. `torc get` returns one, and mentions the other. */
async function versions(sh: (line: string) => Promise<ShellResult>): Promise<void> {
  const first = await sh('torc put both first --level all && torc get both --json');
  const { context } = JSON.parse(first.text.slice(first.text.indexOf('{'))) as { context: string };
  const written = await sh(`torc put both left --context ${context} && torc put both right --context ${context}`);
  assert.equal(written.code, 0, written.err);
  const read = await sh('torc get both');
  assert.deepEqual([read.code, read.text], [0, 'right']);
  assert.match(read.err, /"both" has 2 concurrent versions, and the latest is shown; use --siblings to see all/);
  assert.match((await sh('torc get both --siblings')).text, /"right"\n.*"left"\n$/);
  const both = JSON.parse((await sh('torc get both --json')).text) as {
    context: string;
    versions: { value: string }[];
  };
  assert.deepEqual(
    both.versions.map(({ value }) => value),
    ['right', 'left'],
  );
  const merged = await sh(`torc put both merged --context ${both.context} && torc get both`);
  assert.deepEqual([merged.code, merged.err], [0, '']);
  const wrong = await sh('torc put both x --context nonsense');
  assert.equal(wrong.code, 2);
  assert.match(wrong.err, /the context of torc get --json/);
}
