/**
 * Tests the peer authentication handshake: which peers are accepted, and that no line can be modified, replayed or
 * reflected.
 */
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { test } from 'node:test';
import {
  AcceptorHandshake,
  type AcceptorCredentials,
  DialerHandshake,
  type HandshakeOpeningMessage,
  type HandshakeCredentials,
  type HandshakeStep,
} from '../../src/peer-auth/handshake.ts';

const [OLD, NEW, OTHER] = ['o', 'n', 'x'].map((letter) => letter.repeat(32)) as [string, string, string];
const OPENING: HandshakeOpeningMessage = {
  purpose: 'frames',
  method: 'secret',
  from: 'n1',
  to: 'n2',
  nonce: '1'.repeat(32),
};

interface Parties {
  readonly opening?: Partial<HandshakeOpeningMessage>;
  readonly dialer?: Partial<HandshakeCredentials>;
  readonly acceptor?: Partial<AcceptorCredentials>;
}

function acceptorOf(more: Partial<AcceptorCredentials> = {}): AcceptorHandshake {
  return new AcceptorHandshake({
    node: 'n2',
    methods: ['secret'],
    secrets: [OLD],
    nonce: '2'.repeat(32),
    ...more,
  });
}

function verdictOf({ end }: HandshakeStep): string {
  if (end === undefined) return 'waits';
  return 'peer' in end ? `takes ${end.peer}` : end.refusal;
}

/**
 * Runs a handshake, and returns the verdicts of dialer and acceptor and the lines sent. `meddle` may modify each line
 * in transit.
 */
function run(
  { opening, dialer, acceptor }: Parties,
  meddle: (line: string, number: number) => string = (line) => line,
): { readonly verdicts: readonly string[]; readonly lines: readonly string[] } {
  const dials = new DialerHandshake({ ...OPENING, ...opening }, { secrets: [OLD], ...dialer });
  const sides = [dials, acceptorOf(acceptor)] as const;
  const verdicts = ['waits', 'waits'];
  const lines: string[] = [];
  for (let line: string | undefined = dials.firstLine; line !== undefined;) {
    const hearer = lines.push(line) % 2 === 1 ? 1 : 0;
    const step: HandshakeStep = sides[hearer].receive(meddle(line, lines.length - 1));
    verdicts[hearer] = verdictOf(step);
    line = step.say;
  }
  return { verdicts, lines };
}

test('the handshake succeeds if both sides share any one secret, in any position', () => {
  const files = [[OLD], [OLD, NEW], [NEW, OLD], [NEW], [OTHER]];
  for (const ours of files) {
    for (const theirs of files) {
      const { verdicts, lines } = run({ dialer: { secrets: ours }, acceptor: { secrets: theirs } });
      const isCommon = ours.some((secret) => theirs.includes(secret));
      assert.deepEqual(verdicts, isCommon ? ['takes n2', 'takes n1'] : ['wrong-secret', 'wrong-secret']);
      assert.doesNotMatch(lines.join(), /o{32}|n{32}|x{32}/);
    }
  }
});

test('the handshake lines match docs/internals/protocols/peer-auth.md', async () => {
  const page = await readFile(new URL('../../../../docs/internals/protocols/peer-auth.md', import.meta.url), 'utf8');
  for (const line of run({}).lines) assert.ok(page.includes(` ${line}\n`), line);
});

test('replayed handshake lines are rejected in either direction', () => {
  const { lines } = run({});
  const replay = (numbers: readonly number[]) => (line: string, number: number) =>
    numbers.includes(number) ? (lines[number] as string) : line;
  const fresh = '3'.repeat(32);
  assert.equal(
    run({ dialer: { secrets: [OTHER] }, acceptor: { nonce: fresh } }, replay([0, 2])).verdicts[1],
    'wrong-secret',
  );
  assert.equal(
    run({ opening: { nonce: fresh }, acceptor: { secrets: [OTHER] } }, replay([1, 3])).verdicts[0],
    'wrong-secret',
  );
});

test('a proof that is reflected to its sender is rejected', () => {
  let proof = '';
  const { verdicts } = run({ acceptor: { secrets: [OTHER] } }, (line, number) => {
    if (number === 2) proof = line.slice('PROOF '.length);
    return number === 3 ? `WELCOME n2 ${proof}` : line;
  });
  assert.equal(verdicts[0], 'wrong-secret');
});

test('a tampered handshake line makes the initiator fail, and the acceptor too unless it is the last line', () => {
  for (const [changed, line] of run({ opening: { to: '*' } }).lines.entries()) {
    for (let at = 0; at < line.length; at += 1) {
      const other = `${line.slice(0, at)}${line[at] === '3' ? '4' : '3'}${line.slice(at + 1)}`;
      const { verdicts } = run({ opening: { to: '*' } }, (sent, number) => (number === changed ? other : sent));
      assert.deepEqual(
        verdicts.map((verdict) => verdict.startsWith('takes')),
        [false, changed === 3],
        other,
      );
    }
  }
});

test('an attacker cannot make either side skip the proof of the shared secret', () => {
  assert.equal(run({ opening: { method: 'none' } }).verdicts[1], 'no-credentials');
  assert.equal(run({ opening: { method: 'tls' }, acceptor: { methods: ['tls'] } }).verdicts[1], 'no-credentials');
  for (const skipped of [1, 3]) {
    assert.doesNotMatch(
      run({}, (line, number) => (number === skipped ? 'WELCOME n2' : line)).verdicts[0] ?? '',
      /takes/,
    );
  }
});

test('a new node with the secret is accepted, and a node other than the dialed one is refused', () => {
  assert.match(run({ opening: { from: 'guest' } }).verdicts.join(), /^takes n2,takes guest$/);
  assert.deepEqual(run({ opening: { to: 'n3' } }).verdicts, ['another-node', 'another-node']);
});

test('with TLS, each side must be the node that its certificate names', () => {
  const verdicts = (ofDialer: string | undefined, ofAcceptor: string | undefined): readonly string[] =>
    run({
      opening: { method: 'tls' },
      dialer: { certified: { node: ofAcceptor } },
      acceptor: { methods: ['tls'], certified: { node: ofDialer } },
    }).verdicts;
  assert.deepEqual(verdicts('n1', 'n2'), ['takes n2', 'takes n1']);
  for (const wrong of ['n3', undefined]) {
    assert.equal(verdicts(wrong, 'n2')[1], 'wrong-certificate');
    assert.equal(verdicts('n1', wrong)[0], 'wrong-certificate');
  }
});
