/** One visit to the live page in Chromium, which records everything that a good page must not do. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import axe from 'axe-core';
import type { Browser, Locator, Page } from 'playwright-core';

export class PageVisit implements AsyncDisposable {
  readonly page: Page;
  /** Console errors and warnings, exceptions, dialogs, and requests to other origins. */
  readonly faults: string[] = [];

  private constructor(page: Page, url: string) {
    this.page = page;
    page.setDefaultTimeout(60_000);
    page.on('console', (message) => ['error', 'warning'].includes(message.type()) && this.faults.push(message.text()));
    page.on('pageerror', (error) => this.faults.push(error.message));
    page.on('dialog', (dialog) => this.faults.push(`a dialog: ${dialog.message()}`));
    page.on('request', (request) => request.url().startsWith(url) || this.faults.push(`a request to ${request.url()}`));
  }

  static async begin(browser: Browser, url: string): Promise<PageVisit> {
    const visit = new PageVisit(await browser.newPage({ locale: 'en-GB', ignoreHTTPSErrors: true }), url);
    await visit.page.goto(url);
    return visit;
  }

  /** Waits for the main heading to match. */
  says(sentence: string | RegExp): Promise<void> {
    return this.page.getByRole('heading', { level: 1, name: sentence }).waitFor();
  }

  card(title: string): Locator {
    return this.page.getByRole('region', { name: title, exact: true });
  }

  async signIn(user: string, password: string): Promise<void> {
    await this.page.getByLabel('User').fill(user);
    await this.page.getByLabel('Password').fill(password);
    await this.page.keyboard.press('Enter');
  }

  search(text: string): Promise<void> {
    return this.page.getByLabel('Prefix or pattern').fill(text);
  }

  /** A button of the key browser, such as a key in its list. */
  button(name: string): Locator {
    return this.card('Keys').getByRole('button', { name, exact: true });
  }

  /** Searches for a key, and chooses it. Returns the part of the page that shows its value. */
  async open(key: string): Promise<Locator> {
    await this.search(key);
    await this.button(key).click();
    return this.page.locator('.value');
  }

  /** Holds back the page's queries with this name, until the result is called. */
  async hold(query: string): Promise<() => void> {
    const gate = new AbortController();
    const released = once(gate.signal, 'abort');
    await this.page.route(`**/page/${query}`, (route) => released.then(() => route.continue()));
    return () => gate.abort();
  }

  /** Runs axe-core on a wide screen in one colour scheme, and on a phone in the other. */
  async assertAccessible(wide: 'light' | 'dark'): Promise<void> {
    const { page } = this;
    await page.evaluate(axe.source);
    const narrow = wide === 'light' ? 'dark' : 'light';
    for (const [colorScheme, width] of [
      [narrow, 360],
      [wide, 1280],
    ] as const) {
      await page.emulateMedia({ colorScheme });
      await page.setViewportSize({ width, height: 800 });
      // Preloading would fetch the style sheet's imports a second time, which no rule in use needs.
      const { violations } = await page.evaluate<axe.AxeResults>(
        "axe.run({ preload: false, resultTypes: ['violations'] })",
      );
      const found = violations.flatMap(({ id, nodes }) =>
        nodes.map((node) => `${id}: ${node.html} ${node.failureSummary}`),
      );
      assert.deepEqual(found, [], `${colorScheme}, ${width} px`);
      assert.ok((await page.evaluate<number>('document.documentElement.scrollWidth')) <= width, 'the page is too wide');
    }
  }

  /** Presses Tab until the element has the focus. */
  async tabTo(target: Locator): Promise<void> {
    await target.waitFor();
    for (let presses = 0; (await target.and(this.page.locator(':focus')).count()) === 0; presses += 1) {
      assert.ok(presses < 60, 'the Tab key does not reach the element');
      await this.page.keyboard.press('Tab');
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.page.close();
  }
}
