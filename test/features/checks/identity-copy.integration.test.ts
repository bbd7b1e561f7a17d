import { copyFile, mkdir, rm, symlink, writeFile } from 'node:fs/promises';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { DAY_MS } from '#core/time/day.ts';
import { assessNetwork } from '#features/checks/assess.ts';
import { generateAgeIdentity } from '#io/crypto/age.ts';
import { openFakeSite, type Site } from '../../support/checks/site.ts';
import { readTestTime } from '../../support/clock.ts';

const { identity, recipient } = await generateAgeIdentity();
let site: Site;

beforeEach(async () => {
  site = await openFakeSite();
  await writeFile(site.resolve('identity.txt'), identity);
  await mkdir(site.resolve('usb'));
  await site.configure({ encryption: `{ recipients: [${recipient}] }` });
  await site.backUpUsers();
});
afterEach(() => site[Symbol.asyncDispose]());

/** The levels of the findings about the key's copy. */
async function readLevels(daysLater = 0): Promise<string[]> {
  const clock = { now: () => new Date(readTestTime().getTime() + daysLater * DAY_MS) };
  const { findings } = await assessNetwork({ ...(await site.load()), clock });
  return findings.filter(({ problem }) => problem === 'IDENTITY_NOT_COPIED').map(({ level }) => level);
}

test('a test of the identity beside the config shows no copy, so `status` warns, and notifies after a week', async () => {
  await symlink('../identity.txt', site.resolve('usb/link.txt'));
  for (const file of ['identity.txt', 'usb/link.txt']) await site.run('doctor', '--identity', file);

  expect(await readLevels(6)).toEqual(['show']);
  expect(await readLevels(8)).toEqual(['notify']);
});

test('a test of a copy in another folder ends the finding, but a test of another key does not', async () => {
  await writeFile(site.resolve('usb/other.txt'), (await generateAgeIdentity()).identity);
  await site.cli('doctor', '--identity', 'usb/other.txt');
  expect(await readLevels(8)).toEqual(['notify']);

  await copyFile(site.resolve('identity.txt'), site.resolve('usb/identity.txt'));
  await site.run('doctor', '--identity', 'usb/identity.txt');
  await rm(site.resolve('usb'), { recursive: true });
  expect(await readLevels(8)).toEqual([]);
});

test('there is no finding once the identity is moved away', async () => {
  await rm(site.resolve('identity.txt'));

  expect(await readLevels(8)).toEqual([]);
});

test('there is no finding if another recipient’s key is not on this machine', async () => {
  const colleague = await generateAgeIdentity();
  await site.configure({ encryption: `{ recipients: [${recipient}, ${colleague.recipient}] }` });

  expect(await readLevels(8)).toEqual([]);
});
