import { expect, test } from '@jest/globals';
import { parseConfig } from '#config/parse.ts';
import { listRecoveryGaps } from '#features/restore/drill/recovery-gaps.ts';
import { generateAgeIdentity } from '#io/crypto/age.ts';
import { createNotedNode } from '../../support/sets/noted-node.ts';

const KEY = 'arn:aws:kms:eu-central-1:111111111111:key/backups';

const createConfig = (encryption: string) =>
  parseConfig(
    'ledgerhold.yaml',
    `network: acme
vault: { folder: ./vault }
secondVault: { s3: { bucket: second, prefix: acme, account: '222222222222', region: eu-west-1 } }
encryption: ${encryption}
signing: { keyFile: ./signing-key.pem }
nodes: [{ name: toy-1, protocol: canton, components: { participant: { postgres: { url: 'postgres://canton@127.0.0.1/participant' } } } }]
`,
  );

test('a backup that only the first account can decrypt needs recipients, and then a new backup', async () => {
  const node = createNotedNode();
  await node.backUp({ sealedWith: KEY });
  const listGaps = (encryption: string) => listRecoveryGaps(createConfig(encryption), node.vault, 'toy-1');
  const { recipient } = await generateAgeIdentity();

  expect(await listGaps(`{ kms: '${KEY}' }`)).toMatchObject([
    { text: expect.stringContaining(KEY), remedy: expect.stringMatching(/^Set `encryption.recipients`/) },
  ]);
  expect(await listGaps(`{ recipients: [${recipient}] }`)).toMatchObject([
    { text: expect.stringContaining(KEY), remedy: expect.stringMatching(/^Run `ledgerhold backup --node toy-1`/) },
  ]);

  await node.backUp({});
  expect(await listGaps(`{ recipients: [${recipient}] }`)).toEqual([]);
});
