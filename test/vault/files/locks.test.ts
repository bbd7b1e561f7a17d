import { expect, test } from '@jest/globals';
import type { StoredLock } from '#core/vault.ts';
import { forwardVault } from '#vault/access/forward.ts';
import { readBackupLock } from '#vault/files/locks.ts';
import { isKeyOfKind } from '#vault/layout/parse-key.ts';
import { readManifest } from '#vault/logs/manifests.ts';
import { VersionedVault } from '../../fakes/versioned-vault.ts';
import { generateKeys, runToyBackup } from '../../support/sets/toy-sets.ts';

test.each(['manifest', 'artifact', 'receipt'] as const)(
  'a backup is locked only as well as its weakest %s',
  async (kind) => {
    const vault = new VersionedVault();
    await runToyBackup({ vault, keys: generateKeys() }, 'one');
    const manifest = (await readManifest(vault, 'toy-1', 1))!.value;

    const weak: StoredLock = { mode: 'governance', until: new Date('2030-01-01') };
    const strong: StoredLock = { mode: 'compliance', until: new Date('2040-01-01') };
    const versions = { ...vault.versions, readLock: async (key: string) => (isKeyOfKind(key, kind) ? weak : strong) };

    expect(await readBackupLock({ ...forwardVault(vault), versions }, manifest, new Date(0))).toEqual(weak);
  },
);
