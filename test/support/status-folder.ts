import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach } from '@jest/globals';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { loadTestContext, type TestContextOptions } from './context.ts';
import { generateKeys, runToyBackup } from './sets/toy-sets.ts';

/** When the toy backups finish. */
export const BACKED_UP_AT = new Date('2026-11-01T00:00:00Z');

/** The node that the toy backups belong to. Nothing listens at its database's address. */
export const SET_NODE =
  '{ name: toy-1, protocol: canton, every: 4 hours, components: { participant: { postgres: { url: "postgres://u@127.0.0.1:1/p" } } } }';

export const CHAIN_NODE_CONFIG =
  '{ name: consortium, protocol: ethereum, client: geth, enabled: true, monitor: { rpc: "http://127.0.0.1:1" }, validators: [{ name: bank-a, rpc: "http://127.0.0.1:2" }] }';

/** Gives each test of the file a new folder with a signing key, for a config and a folder vault. */
export function useStatusFolder() {
  const keys = generateKeys();
  let cwd = '';
  beforeEach(async () => {
    cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-status-'));
    await writeFile(join(cwd, 'signing-key.pem'), keys.privateKey, { mode: 0o600 });
  });
  afterEach(() => rm(cwd, { recursive: true, force: true }));
  const openVault = () => createFolderVault(join(cwd, 'vault'));
  return {
    keys,
    openVault,
    resolve: (path = '.') => join(cwd, path),
    sealSet: (slot: string) => runToyBackup({ vault: openVault(), keys, now: () => BACKED_UP_AT }, slot),
    /** Writes the config, and loads a context whose clock is `hours` after `BACKED_UP_AT`. */
    async load(nodes: readonly string[], { hours = 1, more = '', encryption = 'none', ...options }: LoadOptions = {}) {
      const head = `network: toy-net\nvault: { folder: ./vault }\nencryption: ${encryption}\nsigning: { keyFile: ./signing-key.pem }`;
      await writeFile(join(cwd, 'ledgerhold.yaml'), `${head}\nnodes: [${nodes.join(', ')}]\n${more}\n`);
      const clock = { now: () => new Date(BACKED_UP_AT.getTime() + hours * 3_600_000) };
      return loadTestContext({ cwd, clock, ...options });
    },
  };
}

interface LoadOptions extends Pick<TestContextOptions, 'events' | 'signal'> {
  readonly hours?: number;
  readonly encryption?: string;
  /** Further lines of the config. */
  readonly more?: string;
}
