import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import type { RunStep } from '#features/restore/shared/drill-steps.ts';
import { finishWithNetworkGenesis } from '#ledgers/ethereum/restore/final-genesis.ts';
import type { SwitchingImport } from '#ledgers/ethereum/restore/genesis-switch.ts';
import type { ImportGenesis } from '#ledgers/ethereum/restore/import-genesis.ts';
import { createTempFolder } from '#test/support/chain/geth.ts';

/** Logs the genesis that `init` gets, and refuses that of the network. */
const CLIENT = `#!/bin/sh
for genesis; do :; done
basename "$genesis" >> "$0.log"
case "$genesis" in *network.json) echo 'Fatal: mismatching transitions in database' >&2; exit 1;; esac
`;

const runStep: RunStep = async (_name, work) => (await work()).value;

async function finishAfter(folder: string, used: Pick<ImportGenesis, 'source' | 'isEquivalent'>, client = CLIENT) {
  const places = { binary: join(folder, 'geth'), datadir: join(folder, 'data'), args: [] };
  await mkdir(places.datadir);
  await writeFile(places.binary, client, { mode: 0o755 });

  const writeGenesis = async (name: string) => {
    const file = join(folder, `${name}.json`);
    await writeFile(file, JSON.stringify({ name }));
    return { name, file, original: file };
  };
  const networkGenesis = await writeGenesis('network');
  const job = { client: 'quorum', places, work: folder, environment: { PATH: process.env['PATH'] }, networkGenesis };
  const run: unknown = { job, active: { ...(await writeGenesis('other')), ...used } };

  return finishWithNetworkGenesis(run as SwitchingImport, runStep);
}

test.each(['stored', 'corrected'] as const)(
  'a restore fails if `init` refuses the nodes’ genesis after a %s one with other rules for new blocks',
  async (source) => {
    await using folder = await createTempFolder();

    await expect(finishAfter(folder.path, { source })).rejects.toMatchObject({
      name: 'NetworkGenesisRefused',
      message: expect.stringMatching(/imported with other, but .*mismatching transitions/),
    });
  },
);

test('an `init` that is killed has not refused the nodes’ genesis', async () => {
  await using folder = await createTempFolder();

  await expect(finishAfter(folder.path, { source: 'stored' }, '#!/bin/sh\nkill -9 $$\n')).rejects.toMatchObject({
    name: 'ClientFailed',
    message: expect.stringMatching(/^the genesis was not applied: it was killed by signal 9/),
  });
});

test('a correction with the same rules for new blocks may stay in the database', async () => {
  await using folder = await createTempFolder();

  await finishAfter(folder.path, { source: 'corrected', isEquivalent: true });
  expect(await readFile(join(folder.path, 'geth.log'), 'utf8')).toBe('network.json\nother.json\n');
});
