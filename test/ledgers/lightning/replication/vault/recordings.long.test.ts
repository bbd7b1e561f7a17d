import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { createAgeDecryption, createAgeEncryption, generateAgeIdentity } from '#io/crypto/age.ts';
import type { Entry } from '#ledgers/lightning/replication/vault/entry.ts';
import { rebuildFromVault } from '#ledgers/lightning/replication/vault/rebuild.ts';
import { uploadNextEntry } from '#ledgers/lightning/replication/vault/ship.ts';
import { createKeyFileSigner, generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { MemoryVault } from '#test/fakes/memory-vault.ts';
import { onlyInLongRun, testInLongRun } from '#test/support/seeds.ts';
import { add, LogFixture } from '../log/fixture.ts';
import { committedWrites, contentOf, RECORDINGS, recordedDatabase } from '../log/recordings.ts';
import { MachinesFixture } from './fixture.ts';

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'ledgerhold-vault-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

(RECORDINGS === undefined ? describe.skip : describe)(
  'a real Lightning node’s database is rebuilt from its backup in the vault (needs LEDGERHOLD_FIXTURES)',
  () => {
    test.each([...onlyInLongRun('c-A'), 'd-B'])(
      '%s: the database rebuilt from the vault equals lightningd’s, including rowids',
      async (name) => {
        const { identity, recipient } = await generateAgeIdentity();
        await generateSigningKeyFile(join(folder, 'key.pem'));
        const signer = await createKeyFileSigner(join(folder, 'key.pem'));
        using here = new LogFixture();
        const vault = new MemoryVault();
        const node = 'shop';
        const clock = { now: () => new Date() };
        const writer = { vault, node, signer, encryption: createAgeEncryption([recipient]), clock };
        let newest: Entry | undefined;
        const ship = async () => {
          newest = (await uploadNextEntry(here.folder, writer, newest)) ?? newest;
        };
        const version = await here.with(async (log) => {
          for (const [at, write] of committedWrites(name).entries()) {
            await add(log, write);
            if (at % 100 === 0) await ship();
          }
          await log.flush();
          await ship();
          return log.newest;
        });
        if (newest === undefined) throw new Error('nothing was shipped');
        const to = join(folder, 'rebuilt.sqlite3');
        expect(await rebuildFromVault({ vault, node, decrypt: createAgeDecryption(identity), newest, to })).toBe(
          version,
        );
        expect(contentOf(to)).toEqual(contentOf(recordedDatabase(name, join(folder, 'real.sqlite3'))));
      },
    );

    // The gate does the same with generated writes.
    testInLongRun('a real Lightning database replicated straight to a vault is rebuilt on a new machine', async () => {
      await using machines = await MachinesFixture.in(folder, new MemoryVault());
      const old = await machines.start('old');
      for (const write of committedWrites('d-B')) await old.append(write);
      const fresh = await machines.restore('new');
      const to = join(folder, 'restored.sqlite3');
      await fresh.download(to);
      expect(contentOf(to)).toEqual(contentOf(recordedDatabase('d-B', join(folder, 'real.sqlite3'))));
    });
  },
);
