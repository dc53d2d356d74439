/** Tests the parsing of ACL files and password files, with various encodings, line endings and mistakes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { userRules } from '@torc/commands/acl/user';
import { TempSecretFiles } from '@torc/testkit/clients/acl-client';
import { parseAclFile } from '../../src/acl/acl-file.ts';
import { ACL_COMMAND_CATALOG as catalog } from '../../src/admin/server-commands.ts';
import { readPasswordFile } from '../../src/process/text-file.ts';

function linesOf(bytes: Buffer): string[] {
  return [...parseAclFile(bytes, 'users.acl', catalog)].map(([name, user]) => `${name} ${userRules(user)}`);
}

function savedBy(text: string): Buffer[] {
  const windows = `\uFEFF${text.replaceAll('\n', '\r\n')}`;
  return [Buffer.from(windows), Buffer.from(windows, 'utf16le'), Buffer.from(windows, 'utf16le').swap16()];
}

test('byte-order marks, UTF-16, CRLF, upper case, comments and empty lines do not affect parsing', () => {
  const clean = linesOf(Buffer.from('user app on >pässword ~à:* +@read (+set ~b)\nuser default off\n'));
  const brought = '# the shop\n\n  USER app\tON  >pässword ~à:* +@READ ( +SET ~b )  \nuser default off';
  for (const bytes of savedBy(brought)) assert.deepEqual(linesOf(bytes), clean);
});

test('a pattern that is not valid UTF-8 keeps its bytes', () => {
  assert.match(linesOf(Buffer.from('user a ~\xff\xfe*\n', 'latin1')).join(), /~\xff\xfe\*/);
});

test('errors identify each invalid line without quoting anything that could be a password', () => {
  const text = 'user a on >correct horse\nhunter2\nuser b on\nuser b off\nuser c (+get\nuser d <hunter2\n';
  assert.throws(
    () => linesOf(Buffer.from(text)),
    ({ message }: Error) => {
      assert.match(message, /line 1: rule 3 of a: Syntax error; .*line 2: .*line 4: .*line 5: .*line 6: /);
      assert.doesNotMatch(message, /correct|horse|hunter2/);
      return true;
    },
  );
});

test('a password file is read as one line, in any encoding', () => {
  using files = new TempSecretFiles();
  for (const bytes of savedBy('\nsé cret\n\n')) assert.equal(readPasswordFile(files.write('p', bytes)), 'sé cret');
  assert.throws(() => readPasswordFile(files.write('p', '\n')), /the file is empty/);
  assert.throws(() => readPasswordFile(files.write('p', 'a\nb\n')), /the file has 2 lines/);
  assert.throws(() => readPasswordFile(files.write('p', 'x'.repeat(5000))), /larger than 4096 bytes/);
  assert.throws(() => readPasswordFile(`${files.folder}/none`), /no such file/);
});
