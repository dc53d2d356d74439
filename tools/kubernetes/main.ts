/**
 * The `kubernetes` step of `npm run test:nightly`. It runs `scenario.ts` in its own network and mount namespaces, with
 * only a loopback interface. If that is not possible, it prints the reason for skipping and exits with 0.
 */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import process from 'node:process';
import { helmMissing } from './chart.ts';

const PROGRAMS = ['etcd', 'kube-apiserver', 'kube-controller-manager', 'kubectl'];
/** With a pid namespace, the kernel kills all processes of the scenario when the first one exits. */
const NAMESPACES = ['--map-root-user', '--net', '--mount', '--pid', '--fork', '--mount-proc', '--kill-child'];
const LOOPBACK_UP = 'ip link set lo up';

function whySkipped(): string | undefined {
  const missing = PROGRAMS.filter((program) => spawnSync('sh', ['-c', 'command -v "$0"', program]).status !== 0);
  if (missing.length > 0) {
    return `not on the PATH: ${missing.join(', ')} (conda-forge: etcd, kubernetes-server, kubernetes-client)`;
  }
  if (helmMissing !== false) return helmMissing;
  const canIsolate = spawnSync('unshare', [...NAMESPACES, 'sh', '-c', LOOPBACK_UP]).status === 0;
  return canIsolate ? undefined : 'cannot create namespaces: this requires Linux, unshare and ip (Debian: iproute2)';
}

const reason = whySkipped();
if (reason === undefined) {
  const scenario = [process.execPath, ...process.execArgv, join(import.meta.dirname, 'scenario.ts')];
  const args = [...NAMESPACES, 'sh', '-c', `${LOOPBACK_UP} && exec "$@"`, 'sh', ...scenario, ...process.argv.slice(2)];
  process.exitCode = spawnSync('unshare', args, { stdio: 'inherit' }).status ?? 1;
} else {
  process.stdout.write(`skipped: ${reason}\n`);
}
