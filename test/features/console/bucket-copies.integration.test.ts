import { setTimeout } from 'node:timers/promises';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { type FaultyS3, startFaultyS3 } from '../../fakes/aws/faulty-s3.ts';
import { OWNER } from '../../fakes/aws/s3-memory.ts';
import { readTestTime } from '../../support/clock.ts';
import { type ChainSite, openSiteConsole, startChainSite } from '../../support/console/chain-site.ts';
import { createAddAndReadPolicy, isAllowedAddOnly } from '../../support/members/buckets.ts';

const member = 'bank-a';
const SETTINGS = { AWS_ACCESS_KEY_ID: 'a', AWS_SECRET_ACCESS_KEY: 'b', AWS_EC2_METADATA_DISABLED: 'true' };
const original = { ...process.env };

let s3: FaultyS3;
let site: ChainSite;
let page: Awaited<ReturnType<typeof openSiteConsole>>;

beforeEach(async () => {
  Object.assign(process.env, SETTINGS);
  s3 = await startFaultyS3();
  site = await startChainSite();
  page = await openSiteConsole(site, readTestTime);
});
afterEach(async () => {
  for (const name of Object.keys(SETTINGS)) {
    if (original[name] === undefined) delete process.env[name];
    else process.env[name] = original[name];
  }
  await site[Symbol.asyncDispose]();
  await s3.stop();
});

async function deliverToBucket(allows: FaultyS3['memory']['allows']): Promise<void> {
  s3.memory.allows = allows;
  const bucket = ['--bucket', 'bank-a', '--region', 'eu-central-1', '--account', OWNER, '--endpoint', s3.endpoint];
  await site.cli('members', 'add', member, ...bucket);
  expect(await page.act({ kind: 'deliver', member })).toMatchObject({ severity: 'ok', details: ['Delivered 1 file'] });
}

test('Check and Deliver find the lost files of a bucket that we may read', async () => {
  await deliverToBucket(createAddAndReadPolicy(s3.memory));
  const { objects } = s3.memory;

  for (const kind of ['check', 'deliver']) {
    expect((await page.readStanding(member))?.seenCompleteAt).toEqual(expect.any(String));
    for (const key of objects.keys()) if (key.endsWith('.rlp.zst')) objects.delete(key);

    expect(await page.act({ kind, member })).toMatchObject({ severity: 'fail' });
    expect(await page.readStanding(member)).toMatchObject({
      seenCompleteAt: null,
      faults: [{ name: 'MISSING_AT_MEMBER' }],
    });
    expect(await page.act({ kind: 'deliver-again', member })).toMatchObject({ severity: 'ok' });
  }
});

test('a bucket that we may not read is only called delivered, and a check of it that hangs can be cancelled', async () => {
  await deliverToBucket(isAllowedAddOnly);
  expect((await page.act({ kind: 'check', member }))?.details.join()).toContain('its files were not checked');
  const delivered = { phase: 'active', copy: 'complete', seenCompleteAt: null };
  expect(await page.readStanding(member)).toMatchObject(delivered);

  s3.log.length = 0;
  s3.plan('PutObject', 'stall');
  const { id } = page.service.startAction({ kind: 'check', member });
  while (s3.log.length === 0) await setTimeout(10);
  expect(await page.act({ kind: 'cancel', job: id })).toMatchObject({ message: 'Cancelled' });
  expect(await page.readStanding(member)).toMatchObject(delivered);
});
