import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, expect, test } from '@jest/globals';
import { auditVault } from '#vault/audit/audit.ts';
import { type AuditPlace, readAuditRecord } from '#vault/audit/records.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { MemoryVault } from '../fakes/memory-vault.ts';
import { getTimeAfterReleases, RELEASES, unpackRelease } from '../support/released.ts';

const root = mkdtempSync(join(tmpdir(), 'ledgerhold-released-'));
afterAll(() => rmSync(root, { recursive: true }));

function loadVault(folder: string): MemoryVault {
  const vault = new MemoryVault();
  for (const entry of readdirSync(folder, { recursive: true, withFileTypes: true })) {
    const path = join(entry.parentPath, entry.name);
    if (entry.isFile()) vault.objects.set(path.slice(folder.length + 1), readFileSync(path));
  }
  return vault;
}

test.each(RELEASES)('the vaults of the %s release have no loss in their first two audits', async (release) => {
  const folder = join(root, release);
  unpackRelease(release, folder);
  const paths = readdirSync(folder, { recursive: true, encoding: 'utf8' });
  const vaults = paths.filter((path) => /(^|\/)vault\/format\.json$/.test(path)).map((path) => dirname(path));
  expect(vaults).toContain('vault');
  for (const name of vaults) {
    const vault = loadVault(join(folder, name));
    const trust = await resolveTrustedKeys(vault, [readFileSync(join(folder, name, '../public-key.pem'), 'utf8')]);
    const places: AuditPlace[] = [{ vault, role: 'first' }];
    if (name === 'vault' && paths.includes('second')) {
      const second = loadVault(join(folder, 'second'));
      places.push({ vault: second, role: 'second', firstVault: vault }, { vault: second, role: 'own' });
    }
    for (const place of places) {
      const request = { ...place, trust, clock: { now: getTimeAfterReleases }, acceptedUntil: 0 };
      const { audit: first } = await auditVault({ ...request, previous: undefined });
      const { audit: next } = await auditVault({ ...request, previous: first });
      expect([name, place.role, first?.losses, next?.losses]).toEqual([name, place.role, [], []]);
      expect(next?.nodes).not.toEqual({});
    }
  }
});

test('an audit continues from the record of the tenth release, and finds a manifest that was lost since', async () => {
  const folder = join(root, 'continued');
  unpackRelease('tenth', folder);
  const vault = loadVault(join(folder, 'vault'));
  const trust = await resolveTrustedKeys(vault, [readFileSync(join(folder, 'public-key.pem'), 'utf8')]);
  const place: AuditPlace = { vault, role: 'first' };
  const previous = (await readAuditRecord(place, trust))?.audit;
  expect(previous?.nodes).toMatchObject({ 'sets/validator-1/manifests/': { head: 5 } });

  const request = { ...place, trust, clock: { now: getTimeAfterReleases }, acceptedUntil: 0, previous };
  expect((await auditVault(request)).audit?.losses).toEqual([]);

  vault.objects.delete('sets/validator-1/manifests/00000005.json');
  expect((await auditVault(request)).audit?.losses.length).toBeGreaterThan(0);
});
