import { X509Certificate } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from '@jest/globals';
import { writeAuthorities } from '#lambdas/probe/authorities.ts';

const folder = mkdtempSync(join(tmpdir(), 'ledgerhold-authorities-'));
afterAll(() => rmSync(folder, { recursive: true }));

const readAuthorities = (region: string, runtimeFile: string): string =>
  readFileSync(writeAuthorities(region, join(folder, runtimeFile), folder), 'utf8');

test.each(['eu-central-1', 'us-east-1', 'ap-south-1'])(
  'without the runtime’s file, the probe trusts the three authorities of RDS in %s, and no other Region’s',
  (region) => {
    const certificates = readAuthorities(region, 'missing.pem').match(/-----BEGIN[^-]+-----[^-]+-----END[^-]+-----/g);
    const names = (certificates ?? []).map((pem) => /^CN=(.*)$/m.exec(new X509Certificate(pem).subject)?.[1]);
    expect(names.toSorted()).toEqual(
      ['ECC384', 'RSA2048', 'RSA4096'].map((key) => `Amazon RDS ${region} Root CA ${key} G1`),
    );
  },
);

test('in a Region that is newer than the bundle, the probe trusts the runtime’s file', () => {
  writeFileSync(join(folder, 'runtime.pem'), 'of the runtime');
  expect(readAuthorities('xx-north-9', 'runtime.pem')).toBe('of the runtime');
});
