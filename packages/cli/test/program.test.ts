/** The spellings that the command line accepts, and its message when it cannot be loaded. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { moduleLoadErrorMessage, resolveCommandAliases } from '../src/program.ts';

test('EMFILE or ENFILE while loading the CLI gives advice to raise the open-file limit', () => {
  for (const code of ['EMFILE', 'ENFILE']) {
    const problem = moduleLoadErrorMessage(Object.assign(new Error('open'), { code }));
    assert.match(problem ?? '', new RegExp(`^the limit on open files is too low .*${code}.*: raise it .*ulimit -n`));
  }
  assert.equal(moduleLoadErrorMessage(Object.assign(new Error('x'), { code: 'ERR_MODULE_NOT_FOUND' })), undefined);
  assert.equal(moduleLoadErrorMessage('text'), undefined);
});

test('aliases such as SET, HELP and -V are accepted, also in upper case', () => {
  assert.deepEqual(resolveCommandAliases(['SET', 'K', 'V']), ['put', 'K', 'V']);
  assert.deepEqual(resolveCommandAliases(['GET', 'k']), ['get', 'k']);
  assert.deepEqual(resolveCommandAliases(['HELP', 'set']), ['put', '--help']);
  assert.deepEqual(resolveCommandAliases(['-V']), ['--version']);
  assert.deepEqual(resolveCommandAliases(['nosuch']), ['nosuch']);
});
