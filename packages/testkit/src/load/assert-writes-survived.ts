/**
 * Checks after a restart that every key reflects its last acknowledged write, or a later write that was not
 * acknowledged.
 */
import assert from 'node:assert/strict';
import { RawRespClient } from '../clients/raw-client.ts';
import { replyToText } from '../clients/reply-reader.ts';
import { describeViolation, type AcknowledgedWriteLedger } from './write-ledger.ts';

/** Fails with the first ten violations. `where` identifies the restart and the seed in the failure message. */
export async function assertWritesSurvived(
  ledger: AcknowledgedWriteLedger,
  port: number,
  where: string,
): Promise<void> {
  using client = await RawRespClient.connect(port);
  const found = await Promise.all(ledger.keys.map(async (key) => ({ key, reply: await client.command('GET', key) })));
  const violations = found.flatMap(({ key, reply }) => {
    assert.ok(reply === null || Buffer.isBuffer(reply), `${where}: GET ${key} answered ${replyToText(reply)}`);
    return ledger.recover(key, reply === null ? null : reply.toString('latin1')) ?? [];
  });
  assert.deepEqual(
    violations.slice(0, 10).map((violation) => describeViolation(violation)),
    [],
    where,
  );
}
