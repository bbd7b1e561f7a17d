import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { recordSnapshotCopies } from '#lambdas/watch-copies/snapshot-copies.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { openReadRegister } from '#vault/read-back/coverage.ts';
import { readForgetRequests } from '#vault/sets/forget-requests.ts';
import { openOwnRemovalLog, openRemovalLog } from '#vault/sets/removals.ts';
import { runCli } from '../support/cli/cli.ts';
import { getTimeAfterReleases, unpackRelease } from '../support/released.ts';

const now = getTimeAfterReleases;

describe('the records that the eleventh release added', () => {
  let folder: string;
  beforeAll(() => {
    folder = mkdtempSync(join(tmpdir(), 'ledgerhold-released-'));
    unpackRelease('eleventh', folder);
  });
  afterAll(() => rmSync(folder, { recursive: true }));

  async function openSite(site: string) {
    const vault = createFolderVault(join(folder, site, 'vault'));
    const trust = await resolveTrustedKeys(vault, [readFileSync(join(folder, site, 'public-key.pem'), 'utf8')]);
    return { vault, trust };
  }

  test('the removals from a second vault still count, in the first vault and in the second account', async () => {
    const { vault, trust } = await openSite('pruned');
    expect(await openRemovalLog(vault, 'bank', { trust }).read()).toEqual({ removed: [[1, 2]] });

    const secondAccount = createFolderVault(join(folder, 'pruned/second-account'));
    expect(await openOwnRemovalLog(secondAccount, 'bank').read()).toEqual({ removed: [[1, 1]] });
  });

  test('the register of reads still has the reads of both vaults', async () => {
    const { vault, trust } = await openSite('.');
    expect(await openReadRegister(vault, 'validator-1', { trust }).read()).toMatchObject({
      first: { groups: [{ from: 2, to: 5, readAt: '2027-01-03T04:27:18.450Z' }] },
      second: { groups: [{ from: 2, to: 5, readAt: '2027-01-03T04:28:56.809Z' }] },
    });
  });

  test('a request to forget a backup is still open', async () => {
    const { vault, trust } = await openSite('forgotten');
    expect(await readForgetRequests(vault, 'bank', trust)).toMatchObject([{ node: 'bank', seqs: [4] }]);
  });

  test('the second account notices the loss of a snapshot copy that the release had seen', async () => {
    const vault = createFolderVault(join(folder, 'snapshot-copies'));
    expect(await recordSnapshotCopies(vault, { list: async () => [] }, false)).toEqual(['bank/1']);
  });

  test('a member’s checkpoint is recognized and replaced', async () => {
    const copy = ['--vault', 'm/a/ledgerhold/my-validator/bank-a', '--public-key', 'public-key.pem'];
    const args = ['verify', '--json', ...copy, '--checkpoint', 'member-checkpoint.json'];
    const result = await runCli(args, { cwd: folder, now });

    expect(result.json()).toMatchObject({ code: 'PROVEN', checkpointFile: { written: true } });
    // Content that is not recognized is kept under this name.
    expect(readdirSync(folder).filter((name) => name.endsWith('.old'))).toEqual([]);
  });

  test('an open fill stops backups until `catch-up` has completed it', async () => {
    const cwd = join(folder, 'filling');
    const config = join(cwd, 'ledgerhold.yaml');
    await generateSigningKeyFile(join(cwd, 'signing-key.pem'));
    writeFileSync(config, readFileSync(config, 'utf8').replace('key.pem }', 'key.pem, earlier: [./public-key.pem] }'));
    const env = { PARTICIPANT: `postgres://canton@localhost/participant?host=${cwd}`, XDG_STATE_HOME: cwd };
    const run = async (...args: string[]) => (await runCli([...args, '--json'], { cwd, env, now })).json();

    expect(await run('backup')).toMatchObject({ error: { name: 'FillUnfinished' } });
    expect(await run('catch-up', '--from', 'second')).toMatchObject({ ok: true });
    expect(await run('prune')).toMatchObject({ ok: true });
    expect(await run('verify', '--all')).toMatchObject({ code: 'PROVEN' });
  });
});
