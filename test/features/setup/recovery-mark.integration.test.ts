import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { CloudFormationClient } from '@aws-sdk/client-cloudformation';
import { STSClient } from '@aws-sdk/client-sts';
import { expect, test } from '@jest/globals';
import { mockClient } from 'aws-sdk-client-mock';
import { parse, stringify } from 'yaml';
import { NetworkName } from '#core/names.ts';
import { storeConfigOrWarn } from '#features/backup/store-config.ts';
import { recoverConfig } from '#features/setup/recover-config.ts';
import { takeOverSecondVault } from '#features/setup/take-over.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { initOrAssertVaultNetwork } from '#vault/logs/format.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { createTempFolder } from '../../support/chain/geth.ts';
import { createTestContext, loadTestContext } from '../../support/context.ts';

const configFile = 'ledgerhold.yaml';
const network = NetworkName.parse('acme');
const aws = { account: '111111111111', region: 'eu-central-1' };
const CONFIG = {
  network,
  recoveryStarted: '2020-01-01',
  vault: { folder: './vault' },
  encryption: 'none',
  signing: { keyFile: './signing-key.pem' },
  nodes: [{ name: 'bank', protocol: 'canton', components: { participant: { rds: 'bank' } } }],
};

const readMark = async (folder: string) => parse(await readFile(join(folder, configFile), 'utf8')).recoveryStarted;

test.each([
  ['marks a deployment’s config', { aws }, expect.stringMatching(/^(?!2020)\d{4}-\d\d-\d\d$/)],
  ['marks no other config', {}, undefined],
])('`init --vault` %s, and the vault has no earlier mark', async (_, more, mark) => {
  await using temp = await createTempFolder();
  const at = (name: string) => join(temp.path, name);
  await writeFile(at(configFile), stringify({ ...CONFIG, ...more }));
  await writeFile(at('public-key.pem'), await generateSigningKeyFile(at('signing-key.pem')));
  const ctx = await loadTestContext({ cwd: temp.path });
  await initOrAssertVaultNetwork(await ctx.openVault(), network);
  await storeConfigOrWarn(ctx);

  await mkdir(at('new'));
  const request = { configFile, vault: at('vault'), publicKey: [at('public-key.pem')] };
  await recoverConfig(createTestContext({ cwd: at('new'), env: {} }), request);

  expect(await readMark(at('new'))).toEqual(mark);
  const [stored = ''] = (await readdir(at('vault/configs'))).filter((name) => name.endsWith('.json'));
  expect(await readFile(at(`vault/configs/${stored}`), 'utf8')).not.toContain('recoveryStarted');
});

test('`init --take-over` renews the mark of an earlier rehearsal', async () => {
  mockClient(STSClient).resolves({ Account: aws.account });
  mockClient(CloudFormationClient).resolves({ Stacks: [] });
  await using temp = await createTempFolder();
  const s3 = { ...aws, bucket: 'acme-second', asOf: '2026-01-01T00:00:00Z' };
  await writeFile(join(temp.path, configFile), stringify({ ...CONFIG, aws, vault: { s3 } }));
  const vault = new MemoryVault();
  await initOrAssertVaultNetwork(vault, network);
  const ctx = await loadTestContext({ cwd: temp.path, clock: { now: () => new Date('2027-01-20T12:00:00Z') } });

  await takeOverSecondVault({ ...ctx, openVault: async () => vault });

  expect(await readMark(temp.path)).toBe('2027-01-20');
});
