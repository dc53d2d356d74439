/** Starts the system's Chromium for tests and screenshots of the live page. No browser is downloaded. */
import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { type Browser, chromium } from 'playwright-core';

const path = (process.env['PATH'] ?? '')
  .split(delimiter)
  .map((folder) => join(folder, 'chromium'))
  .find((file) => existsSync(file));

/** A test's `skip` option: false if Chromium is installed, otherwise the reason for skipping. */
export const chromiumMissing: string | false = path === undefined && 'Chromium is not installed (Debian: chromium)';

/** The browser can reach only 127.0.0.1. */
export function launchChromium(): Promise<Browser> {
  if (path === undefined) throw new Error(String(chromiumMissing));
  const args = [
    '--disable-background-networking',
    '--disable-component-update',
    '--disable-lcd-text',
    '--no-proxy-server',
    '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1',
  ];
  return chromium.launch({ executablePath: path, args, timeout: 120_000 });
}
