/** Runs `php/predis-probe.php` with the system's Predis. */
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { LineProgram } from './line-program.ts';

const hasPredis = spawnSync('php', ['-r', 'require "Predis/autoload.php";']).status === 0;

export const skipUnlessPredis: string | false = !hasPredis && 'needs PHP and Predis (Debian: php-cli, php-predis)';

export function startPredis(sentinelPorts: readonly string[]): LineProgram {
  return new LineProgram(fileURLToPath(new URL('php', import.meta.url)), ['php', 'predis-probe.php', ...sentinelPorts]);
}
