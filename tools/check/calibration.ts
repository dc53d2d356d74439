/**
 * A fixed workload whose CPU time measures the speed of the machine (`budget.ts`). Like the tests, it allocates, hashes
 * and copies. It uses none of Torc's code, so that a slower Torc cannot raise its own budget.
 */
const ROUNDS = 12;
const KEYS = 50_000;

let totalBytes = 0;
for (let round = 0; round < ROUNDS; round += 1) {
  const values = new Map<string, Uint8Array>();
  for (let index = 0; index < KEYS; index += 1) {
    values.set(`key:${Math.imul(index + round, 0x9e3779b1) >>> 0}`, new Uint8Array(48).fill(index));
  }
  for (const key of JSON.parse(JSON.stringify([...values.keys()].sort())) as string[]) {
    totalBytes += values.get(key)?.slice(1).length ?? 0;
  }
}
process.stdout.write(`copied ${totalBytes} bytes\n`);
