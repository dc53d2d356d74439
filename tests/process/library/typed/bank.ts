/**
 * Four client processes make updates and transfers on a ring of three, while each node in turn is killed. Database 0 is
 * sharded, and database 1 is not. Every operation stores its id, so the data shows exactly which ones were applied.
 */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import process from 'node:process';
import { createInterface } from 'node:readline';
import { FEW_PARTITIONS, TorcRing, waitUntilReplicasCaughtUp } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';
import { connect, type TorcErrorCode } from 'torc/client';
import { ACCOUNTS, CLIENTS, HISTORIES, type Report, type Transfer } from './bank-data.ts';

const EXPECTED_FAILURES: readonly TorcErrorCode[] = ['unknown', 'unavailable', 'timed-out'];

/** Each client completes at least `operations` updates, and as many transfers. Returns the count of each outcome. */
export async function runBank(operations: number, kills: number): Promise<Record<string, number>> {
  await using ring = await TorcRing.start({ flags: [...FEW_PARTITIONS, '--sharded', '0'] });
  const nodes = ring.ports.map((port) => `127.0.0.1:${port}`);
  const outcomes = new Map<string, Report['outcome']>();
  const counts: Record<string, number> = { ok: 0 };
  const program = ['--conditions=torc-src', join(import.meta.dirname, 'bank-client.ts')];
  const clients = CLIENTS.map((name) =>
    spawn(process.execPath, [...program, name, String(operations), ...nodes], { stdio: ['pipe', 'pipe', 'inherit'] }),
  );
  const exits = Promise.all(clients.map((client) => once(client, 'close')));
  try {
    for (const { stdout } of clients) {
      createInterface(stdout).on('line', (line) => {
        const { id, outcome } = JSON.parse(line) as Report;
        outcomes.set(id, outcome);
        counts[outcome] = (counts[outcome] ?? 0) + 1;
      });
    }
    const step = (2 * CLIENTS.length * operations) / (2 * kills + 2);
    const progress = async (): Promise<void> => {
      const goal = (counts['ok'] as number) + step;
      await until('the clients make progress', 120_000, () => (counts['ok'] as number) >= goal);
    };
    for (let kill = 0; kill < kills; kill += 1) {
      const victim = ring.node(1 + (kill % ring.nodes.length));
      await progress();
      await victim.kill();
      await progress();
      await victim.restart();
      await waitUntilReplicasCaughtUp(ring.nodes);
    }
    for (const { stdin } of clients) stdin.end();
    for (const [code] of await exits) assert.equal(code, 0);
  } finally {
    for (const client of clients) client.kill();
  }
  check(outcomes, [...(await appliedIds(nodes, 0)), ...(await appliedIds(nodes, 1))]);
  return counts;
}

/** Returns the ids of all stored operations, and asserts that the balances are those that the ledgers imply. */
async function appliedIds(nodes: readonly string[], bucket: number): Promise<string[]> {
  await using store = await connect({ nodes, bucket, timeoutMs: 60_000 });
  const [balances, ledgers, histories] = await store.transaction((tx) =>
    Promise.all([
      store.json<number>('balance:').in(tx).getMany(ACCOUNTS),
      Promise.all(CLIENTS.map((name) => store.list<Transfer>(`ledger:${name}`).in(tx).range())),
      store.json<string[]>('history:').in(tx).getMany(HISTORIES),
    ]),
  );
  const transfers = ledgers.flat();
  assert.ok(transfers.length > 0);
  const implied = (account: string): number =>
    transfers.reduce(
      (sum, { from, to, amount }) => sum + amount * (Number(to === account) - Number(from === account)),
      0,
    );
  assert.deepEqual(
    balances.map((balance = 0) => balance),
    ACCOUNTS.map(implied),
    'the balances match the ledgers',
  );
  return [...transfers.map(({ id }) => id), ...histories.flatMap((ids = []) => ids)];
}

function check(outcomes: ReadonlyMap<string, Report['outcome']>, ids: readonly string[]): void {
  const applied = new Set(ids);
  assert.equal(applied.size, ids.length, 'an operation was applied twice');
  for (const [id, outcome] of outcomes) {
    assert.ok(outcome === 'ok' || EXPECTED_FAILURES.includes(outcome), `${id} failed with ${outcome}`);
    if (outcome !== 'unknown') assert.equal(applied.has(id), outcome === 'ok', `${id} ended with ${outcome}`);
  }
}
