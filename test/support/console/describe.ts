import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import type { Browser } from 'playwright-core';
import { CHROMIUM, launchChromium } from './browser.ts';

/** Runs the tests with one browser. Skipped by name without Chromium, except in CI, where that is a failure. */
export function describeWithChromium(name: string, tests: (getBrowser: () => Browser) => void): void {
  const missing = `${name} (chromium is not on the PATH)`;
  if (CHROMIUM !== undefined) {
    describe(name, () => {
      let browser: Browser;
      beforeAll(async () => {
        browser = await launchChromium();
      });
      afterAll(() => browser.close());
      tests(() => browser);
    });
  } else if (process.env['CI'] === undefined) describe.skip(missing, () => test.todo('needs it'));
  else test(missing, () => expect(CHROMIUM).toBeDefined());
}
