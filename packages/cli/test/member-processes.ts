/** A ring of three processes that a test starts and stops individually, and runs shell commands against. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { freePortRange } from '@torc/testkit/processes/free-ports';
import { TorcShellSandbox, type TorcCliProcess } from '@torc/testkit/processes/running-torc';

export interface MemberProcesses {
  readonly place: TorcShellSandbox;
  /** The port of n1. n2 and n3 use the next two. */
  readonly port: number;
  readonly start: (member: number) => Promise<TorcCliProcess>;
  /** Runs a shell command, checks its exit code, and returns standard output followed by standard error. */
  readonly run: (line: string, wantedCode: number) => Promise<string>;
}

/** Sets up the ring. `asked` is the number of the member that shell commands connect to. */
export async function memberProcesses(t: TestContext, asked: number, flags: string = ''): Promise<MemberProcesses> {
  const place = new TorcShellSandbox();
  t.after(() => place.remove());
  const port = await freePortRange(3);
  const peers = [0, 1, 2].map((n) => `n${n + 1}=127.0.0.1:${port + n + 10_000}/resp=${port + n}`).join();
  const start = (n: number): Promise<TorcCliProcess> => {
    const all = `--bootstrap --node n${n} --peers ${peers} --port ${port + n - 1} --data n${n} --sharded 0-15 ${flags}`;
    return place.start(/^torc ready/m, 'start', ...all.trim().split(' '));
  };
  const run = async (line: string, wantedCode: number): Promise<string> => {
    const { code, text, err } = await place.sh(line, port + asked - 1);
    assert.equal(code, wantedCode, `${line}\n${text}${err}`);
    return text + err;
  };
  return { place, port, start, run };
}
