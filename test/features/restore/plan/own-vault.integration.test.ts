import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { NodeName } from '#core/names.ts';
import { NetworkPlan } from '#core/restore/network-plan.ts';
import { Run } from '#core/sets/run.ts';
import type { RestorePlanRequest } from '#features/restore/contracts/request.ts';
import { planBestRoute } from '#features/restore/run/route.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { canton } from '#protocols/canton/canton.ts';
import { loadTestContext } from '#test/support/context.ts';
import { writeFakeBackrest } from '#test/support/postgres/fake-backrest.ts';
import { buildReading, generateKeys, runToyBackup } from '#test/support/sets/toy-sets.ts';

const SLOT = '2026-11-01T00:00:00Z';
let cwd = '';

// The copy is older than the node `bank`, which reads from `sync`. Each has a server with an archived log.
beforeAll(async () => {
  cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-own-vault-'));
  const keys = generateKeys();
  await writeFile(join(cwd, 'signing-key.pem'), keys.privateKey, { mode: 0o600 });

  const toNode = (name: string, role: string) => {
    const pgbackrest = { stanza: name, data: `/srv/${name}` };
    const postgres = { url: `postgres://canton@localhost/${role}?host=${cwd}`, pgbackrest };
    return { name, protocol: 'canton', components: { [role]: { postgres } } };
  };
  const config = {
    network: 'toy-net',
    vault: { folder: './vault' },
    encryption: 'none',
    signing: { keyFile: './signing-key.pem' },
    nodes: [toNode('sync', 'sequencer'), toNode('bank', 'participant')],
  };
  await writeFile(join(cwd, 'ledgerhold.yaml'), JSON.stringify(config));

  const components = Run.shape.components.parse([{ component: 'sequencer', role: 'sequencer' }]);
  await runToyBackup(
    { vault: createFolderVault(join(cwd, 'copy')), keys, protocol: canton, now: () => new Date(SLOT) },
    SLOT,
    { node: NodeName.parse('sync'), protocol: 'canton', components },
    { sequencer: buildReading('sequencer', 'position', 7) },
  );
  await writeFakeBackrest(join(cwd, 'bin'), {
    backups: [{ segment: '1:1', stop: Date.parse(SLOT) }],
    segments: { '1:1': [], '1:2': [Date.parse('2026-11-01T14:00:00Z')] },
  });
});
afterAll(() => rm(cwd, { recursive: true }));

async function planFromCopy(request: RestorePlanRequest): Promise<NetworkPlan> {
  const env = { PATH: `${join(cwd, 'bin')}:/usr/bin:/bin` };
  const clock = { now: () => new Date('2026-11-02T00:00:00Z') };
  const file = await planBestRoute(await loadTestContext({ cwd, env, clock }, { vault: 'copy' }), request);
  return NetworkPlan.parse(JSON.parse(await readFile(join(cwd, file), 'utf8')));
}

test('a run from a copy plans again after its stop, although the copy has no backup of a reader', async () => {
  const byLog = [{ choice: { kind: 'time' } }, { choice: { kind: 'time' } }];
  expect((await planFromCopy({ lost: ['sync'], vault: 'copy' })).parts).toMatchObject(byLog);

  const again = await planFromCopy({ lost: ['sync/sequencer', 'bank/participant'], at: 'latest', stage: 'stopped' });
  expect(again.parts).toMatchObject(byLog);
});

test('a copy without a backup of the named node does not pass for the config’s', async () => {
  await expect(planFromCopy({ lost: ['bank'], at: 'latest', vault: 'copy' })).rejects.toThrow('--vault cannot be used');
});
