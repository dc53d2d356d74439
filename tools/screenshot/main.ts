/**
 * `npm run screenshot`: makes the README's picture of the live page. It starts a ring of five nodes, puts it under load
 * until the charts have some history, and looks up a key. It needs Chromium, and takes over a minute.
 */
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { dashboardUrlOf } from '@torc/testkit/clients/dashboard-feed';
import { launchChromium } from '@torc/testkit/processes/chromium';
import { TorcRing } from '@torc/testkit/processes/torc-ring';
import { SteadyLoad } from './steady-load.ts';
import { root } from '../root.ts';

const FILE = join(root, 'docs', 'operating', 'live-page.png');
const WARM_UP_MS = 58_000;
const WAVE_MS = 7000;

await using ring = await TorcRing.start({ nodes: 5, flags: ['--http-port', '0'] });
await using browser = await launchChromium();
const page = await browser.newPage({ locale: 'en-GB', viewport: { width: 1200, height: 900 } });
await page.goto(dashboardUrlOf(ring.node(1)));
using _load = await SteadyLoad.start(ring.ports, (elapsedMs) => 1200 + 450 * Math.sin(elapsedMs / WAVE_MS));
await sleep(WARM_UP_MS);

await page.getByLabel('Find a key’s replicas').fill('user:42');
await page.getByText('same version').nth(1).waitFor();
await page.getByRole('heading', { name: 'All is well.' }).click();
const last = await page.getByRole('region', { name: 'Databases' }).boundingBox();
const height = last === null ? 900 : last.y + last.height + 14;
await page.screenshot({ path: FILE, fullPage: true, clip: { x: 0, y: 0, width: 1200, height } });
process.stdout.write(`${FILE}\n`);
