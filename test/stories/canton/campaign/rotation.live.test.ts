import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import * as z from 'zod';
import { CantonExportJson } from '#ledgers/canton/export/json.ts';
import { runCli } from '#test/support/cli/cli.ts';
import type { Backup } from '../../campaign/rounds.ts';
import { timeRecovery } from '../../campaign/stopwatch.ts';
import { REPLACEMENT } from './canton-config.ts';
import { waitForMatchingCommitments } from './commitments.ts';
import { createDatabase } from './database-server.ts';
import { CANTON } from './founding.ts';
import type { Network } from './network.ts';
import { backUpBetweenMarkers, expectBackupToComeBack } from './rounds.ts';
import type { LocalSite } from './site.ts';
import { createStage } from './stage.ts';
import { createDumps } from './storage/dumps.ts';

const TIME_LIMIT_MS = 40 * 60_000;

const PURPOSES = ['signing', 'encryption'] as const;

const Identities = z.object({
  id: z.string(),
  keys: z.array(z.object({ name: z.string(), keyPair: z.string() })),
  authorizedStoreSnapshot: z.string(),
});

/** A participant's protocol keys as its counterparty knows them, in the order of `PURPOSES`. */
const listAnnounced = ({ ask }: Network, name: string): Promise<string[]> =>
  Promise.all(PURPOSES.map((purpose) => ask(`announced counterparty ${name} ${purpose}`)));

/** Follows docs/rotation.md for both keys, up to its step 3. Returns the backup that has the keys, but not their change. */
async function rotateKeys({ network, run }: LocalSite): Promise<Backup> {
  const changes = [];
  for (const purpose of PURPOSES) {
    const old = await network.ask(`announced counterparty participant ${purpose}`);
    changes.push({ purpose, old, next: await network.ask(`generate participant ${purpose}`) });
  }

  const startedAt = performance.now();
  const result = JSON.parse(await run(['rotation', 'begin', '--key', changes[0]?.next ?? '', '--json']));
  const seconds = Math.round((performance.now() - startedAt) / 1000);
  expect(result).toMatchObject({ code: 'SAFE_TO_REVOKE' });

  for (const { purpose, old, next } of changes) {
    await network.ask(`add participant ${purpose} ${next}`);
    await network.ask(`remove participant ${purpose} ${old}`);
  }
  await network.ping();
  expect(await listAnnounced(network, 'participant')).toEqual(changes.map(({ next }) => next));
  return { set: result.set, verdict: 'proven', warnings: [], seconds };
}

/** Takes the identities from the newest backup, as for a validator that has never exported them. */
async function deriveIdentities({ folder, run }: LocalSite): Promise<z.infer<typeof Identities>> {
  const cwd = join(folder, 'validator');
  await mkdir(cwd);
  await run(['restore', '--only', 'participant', '--to', join(cwd, 'participant.dump')]);

  const config = JSON.parse(await readFile(join(folder, 'ledgerhold.yaml'), 'utf8'));
  const [node] = config.nodes;
  const components = { ...node.components, 'validator-app': { postgres: { url: { env: 'UNUSED' } } } };
  const nodes = [{ ...node, protocol: 'splice', identities: { keptElsewhere: 'nowhere' }, components }];
  await writeFile(join(cwd, 'ledgerhold.yaml'), JSON.stringify({ ...config, nodes }));

  const args = ['splice', 'derive-identities', '--from', 'participant.dump', '--to', 'identities.json', '--json'];
  expect((await runCli(args, { cwd, env: process.env })).json()).toMatchObject({ mayNameRevokedKeys: false });
  return Identities.parse(JSON.parse(await readFile(join(cwd, 'identities.json'), 'utf8')));
}

/** Onboards a new participant as Splice does, and gives it the old one's party and exported contracts. */
async function replaceParticipant(site: LocalSite, party: string): Promise<void> {
  const { ask, starts, getServer, getName } = site.network;
  const { id, keys, authorizedStoreSnapshot } = await deriveIdentities(site);
  const args = ['canton', 'export', '--from', 'database', '--party', party, '--to', 'export', '--json'];
  const { files } = CantonExportJson.parse(JSON.parse(await site.run(args)));

  await starts.measure(async () => {
    await createDatabase(getServer('participant'), REPLACEMENT);
    await ask(`start ${REPLACEMENT}`);
    for (const { name, keyPair } of keys) await ask(`upload ${REPLACEMENT} ${name} ${keyPair}`);
    await ask(`succeed ${REPLACEMENT} ${id} ${authorizedStoreSnapshot}`);
    await ask(`join ${REPLACEMENT} ${getName('sequencer')}`);

    await ask(`host ${REPLACEMENT} ${party}`);
    for (const { synchronizer, file } of files?.contracts ?? [])
      await ask(`import ${REPLACEMENT} ${synchronizer} ${join(site.folder, 'export', file)}`);
    await ask(`reconnect ${REPLACEMENT}`);
  });
}

async function rotateRecoverAndReplace(): Promise<void> {
  await using stage = await createStage({ name: 'rotation', ordererDatabase: 'own' });
  const { network, load } = stage;
  const { ask } = network;
  const site = await stage.openSite(createDumps, { roles: ['participant'] });

  const backup = await backUpBetweenMarkers(site, () => rotateKeys(site), load);
  const present = await listAnnounced(network, 'participant');
  await expectBackupToComeBack(site, backup, load);
  expect(await listAnnounced(network, 'participant')).toEqual(present);

  expect(await site.backUp()).toMatchObject({ verdict: 'proven', warnings: [] });
  await network.createContract('spent-by-the-replacement');
  await network.ping();
  const contracts = await network.listContracts('counterparty');
  const party = await ask('user participant');
  await ask('stop participant');

  const transact = () => ask(`archive ${REPLACEMENT} spent-by-the-replacement`);
  process.stderr.write(
    `replacement: ${await timeRecovery(network.starts, () => replaceParticipant(site, party), transact)}\n`,
  );
  expect(await listAnnounced(network, REPLACEMENT)).toEqual(present);

  const ping = () => ask(`ping ${REPLACEMENT} counterparty 90`);
  await ping();
  const remaining = contracts.filter((label) => label !== 'spent-by-the-replacement');
  for (const name of [REPLACEMENT, 'counterparty'])
    expect((await ask(`contracts ${name}`)).split(' ').toSorted()).toEqual(remaining);

  const server = network.getServer('participant');
  await waitForMatchingCommitments(
    [REPLACEMENT, 'counterparty'].map((database) => () => server.connect(database)),
    ping,
  );
}

(CANTON === undefined ? test.skip : test)(
  'after a key rotation, a recovery and a replacement from derived identities use the new keys (needs LEDGERHOLD_CANTON)',
  rotateRecoverAndReplace,
  TIME_LIMIT_MS,
);
