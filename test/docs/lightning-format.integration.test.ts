import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from '@jest/globals';
import { createAgeEncryption, generateAgeIdentity } from '#io/crypto/age.ts';
import { buildNextEncryptedEntry } from '#ledgers/lightning/replication/vault/log.ts';
import { createKeyFileSigner, generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { MemoryVault } from '../fakes/memory-vault.ts';

test('Lightning database changes in the vault can be verified with openssl, as documented', async () => {
  const cwd = mkdtempSync(join(tmpdir(), 'ledgerhold-entry-'));
  try {
    const page = readFileSync(join(import.meta.dirname, '../../spec/formats/lightning-vault-v1.md'), 'utf8');
    const [, commands = ''] = /```sh\n([^`]*openssl[^`]*)```/.exec(page) ?? [];
    await generateSigningKeyFile(join(cwd, 'key-file.pem'));
    const signer = await createKeyFileSigner(join(cwd, 'key-file.pem'));
    const encryption = createAgeEncryption([(await generateAgeIdentity()).recipient]);
    const writer = { vault: new MemoryVault(), node: 'shop', signer, encryption, clock: { now: () => new Date() } };
    const replica = { log: 1, position: 9 };
    const addition = { kind: 'writes', version: 7, replica, beginsState: true, payload: Buffer.from('any') } as const;
    const { bytes, header } = await buildNextEncryptedEntry(writer, undefined, addition);
    const check = async (entry: Uint8Array) => {
      writeFileSync(join(cwd, '00000001.entry'), entry);
      return (await promisify(execFile)('/bin/sh', ['-eu', '-c', commands], { cwd })).stdout;
    };
    expect(await check(bytes)).toMatch(new RegExp(`^Verified OK\n${header.payload} `));
    const other = Buffer.from(Buffer.from(bytes).toString('latin1').replace('"version":7', '"version":8'), 'latin1');
    await expect(check(other)).rejects.toThrow();
  } finally {
    rmSync(cwd, { recursive: true });
  }
});
