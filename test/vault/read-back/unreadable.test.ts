import { expect, test } from '@jest/globals';
import { VaultUnavailable } from '#core/vault.ts';
import { createReadBackSite } from '../../support/read-back/site.ts';

const AMPLE = 1e9;
const UNREADABLE = {
  alarm: 'READ_BACK_OVERDUE',
  severity: 'fail',
  message: expect.stringMatching(/^bank\/1 has never/),
};

/** Returns a function that ends the failure. */
function failDumps(vault: Awaited<ReturnType<typeof createReadBackSite>>['vault'], status: number): () => void {
  const read = vault.read.bind(vault);
  vault.read = (key, range) => {
    if (key.endsWith('.bin')) throw new VaultUnavailable(`HTTP ${status}`, 'Check the store.', { cause: { status } });
    return read(key, range);
  };
  return () => void (vault.read = read);
}

async function createSite() {
  const site = await createReadBackSite({});
  await site.backUp();
  return site;
}

test('a new backup whose files are refused raises the alarm at once, until it is read', async () => {
  const site = await createSite();
  const repair = failDumps(site.vault, 403);

  await site.read(AMPLE);
  expect(await site.check()).toMatchObject([UNREADABLE]);

  repair();
  await site.read(AMPLE);
  expect(await site.check()).toEqual([]);
});

test('an outage raises the alarm only after a day without any read', async () => {
  const site = await createSite();
  failDumps(site.vault, 502);

  await site.read(AMPLE);
  expect(await site.check()).toEqual([]);

  site.wait(1.1);
  await site.read(AMPLE);
  expect(await site.check()).toMatchObject([UNREADABLE]);
});

test('a refusal by the second vault does not make a backup unreadable', async () => {
  const site = await createSite();
  failDumps(site.second, 403);

  await site.read(AMPLE);
  expect(await site.check()).toEqual([]);
});
