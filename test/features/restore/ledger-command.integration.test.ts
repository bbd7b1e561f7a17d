import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { runLedgerCommand } from '#features/restore/ledgers/command.ts';
import { getSetLedger } from '#protocols/registry.ts';
import { loadTestContext } from '../../support/context.ts';
import '../../support/no-pauses.ts';

let cwd: string;
beforeEach(async () => {
  cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-ledger-command-'));
});
afterEach(() => rm(cwd, { recursive: true }));

test.each(['missing', 'ledgerhold.yaml'])(
  '`splice recover` refuses to write node identities into %s, which is not a folder',
  async (folder) => {
    await writeFile(
      join(cwd, 'ledgerhold.yaml'),
      `network: acme
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./signing-key.pem }
nodes:
  - name: validator-1
    protocol: splice
    components: { validator-app: { rds: app }, participant: { rds: participant } }
    identities: { keptElsewhere: a safe }
`,
    );
    const command = getSetLedger('splice').commands!.find(({ name }) => name === 'recover')!;
    const request = { ledger: 'splice', command, options: { to: `${folder}/identities.json` } };
    await expect(runLedgerCommand(await loadTestContext({ cwd }), request)).rejects.toMatchObject({
      name: 'FileNotWritten',
      remedy: expect.stringContaining('Create its folder'),
    });
  },
);
