import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { takeClosingBackup } from '#features/restore/run/closing-backup.ts';
import { generateAgeIdentity } from '#io/crypto/age.ts';
import { createTempFolder } from '#test/support/chain/geth.ts';
import { loadTestContext } from '#test/support/context.ts';
import { serve } from '#test/support/loopback.ts';

test('a failure of the closing backup says that the node is back', async () => {
  await using api = await serve((_, response) => response.writeHead(401).end());
  await using folder = await createTempFolder();
  await writeFile(
    join(folder.path, 'ledgerhold.yaml'),
    `network: acme
vault: { folder: ./vault }
encryption: { recipients: [${(await generateAgeIdentity()).recipient}] }
signing: { keyFile: ./lost.pem }
nodes:
  - name: validator
    protocol: splice
    identities: { url: '${api.origin}', auth: { tokenUrl: '${api.origin}', clientId: backup, clientSecret: { env: UNSET } } }
    components:
      participant: { postgres: { url: { env: UNSET } } }
      validator-app: { postgres: { url: { env: UNSET_TOO } } }
`,
  );
  const ctx = await loadTestContext({ cwd: folder.path, env: { XDG_STATE_HOME: folder.path } });
  await expect(takeClosingBackup(ctx, 'validator')).rejects.toMatchObject({
    message: expect.stringContaining('validator runs again'),
    remedy: expect.stringContaining('only the backup is repeated'),
  });
});
