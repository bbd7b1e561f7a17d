import { mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach } from '@jest/globals';
import { generateKeys } from '../sets/toy-sets.ts';
import { createRetentionSite, type RetentionSite, type SiteConfig } from './site.ts';

export const keys = generateKeys();

/** Returns a function that creates a site in a new folder, which is removed after the test. */
export function useRetentionSites(): (config: SiteConfig) => RetentionSite {
  const roots: string[] = [];
  afterEach(() => {
    for (const root of roots.splice(0)) rmSync(root, { recursive: true, force: true });
  });

  return (config) => {
    const root = mkdtempSync(join(tmpdir(), 'ledgerhold-retention-'));
    roots.push(root);

    const site = createRetentionSite(root, keys);
    site.configure(config);
    return site;
  };
}

/** Puts a file in the place of a vault's folder. Returns the function that brings the vault back. */
export function takeVaultAway({ resolve }: RetentionSite, folder: string): () => void {
  renameSync(resolve(folder), resolve('away'));
  writeFileSync(resolve(folder), '');

  return () => {
    rmSync(resolve(folder));
    renameSync(resolve('away'), resolve(folder));
  };
}
