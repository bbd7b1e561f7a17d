import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { createTempFolder } from '#test/support/chain/geth.ts';
import { runCli } from '#test/support/cli/cli.ts';
import { foundNetwork } from './network.ts';
import {
  assertHostedHave,
  compareCommitments,
  createParties,
  issueTokens,
  prepareImport,
  replaceParticipant,
  runImport,
  type Site,
  signHashes,
  spend,
} from './story.ts';

const program = process.env['LEDGERHOLD_CANTON'];
const dar = process.env['LEDGERHOLD_TOKEN_DAR'];

const OWNERS = 200;
const TIME_LIMIT_MS = 60 * 60_000;

async function moveParticipant(): Promise<void> {
  await using temp = await createTempFolder();
  const folder = temp.path;
  await using network = await foundNetwork(program ?? '', folder);
  const run: Site['run'] = async (args, urls) => {
    const env = { ...process.env, ...urls, XDG_STATE_HOME: join(folder, 'state') };
    return (await runCli([...args, '--json'], { cwd: folder, env })).json();
  };
  const site: Site = { network, folder, run };

  const parties = await createParties(site, dar ?? '', OWNERS);
  await issueTokens(site, parties);
  const contracts = await replaceParticipant(site, parties);
  const owners = [...parties.owners.keys()];
  const [late = '', careless = ''] = owners.splice(-2);

  expect((await prepareImport(site, 'import')).unsigned).toHaveLength(OWNERS);
  const signatures = await signHashes(site, parties, 'import', { late, careless });
  const signed = await prepareImport(site, 'import-signed', '--signatures', signatures);
  expect(signed.wrongSignatures).toMatchObject([{ party: careless, reason: 'invalid' }]);
  expect(signed.unsigned.map(({ party }) => party)).toEqual([late, careless]);

  const killed = await network.runImport(join(folder, 'import-signed'), /^Submitted the hosting/);
  expect(killed).toMatchObject({ exit: null });
  const hostedFirst = await assertHostedHave(site, contracts);
  expect(new Set(owners.map((party) => hostedFirst.includes(party)))).toEqual(new Set([true, false]));

  const check = await runImport(site, 'import-signed');
  const moved = [parties.mint, parties.treasury, ...owners];
  expect((await assertHostedHave(site, contracts)).toSorted()).toEqual(moved.toSorted());
  const agreed = { agree: 1, disagree: 0 };
  expect(await compareCommitments(site, check)).toMatchObject([{ code: 'COMMITMENTS_MATCH' }, agreed]);
  await spend(site, parties, 'heir', moved.slice(1));

  // The export still has the holdings that were just spent.
  const again = await signHashes(site, parties, 'import-signed');
  expect((await prepareImport(site, 'import-late', '--signatures', again)).toHost).toHaveLength(2);
  await runImport(site, 'import-late');
  await spend(site, parties, 'heir', [late, careless]);

  const active = (await network.listContracts('heir')).map(({ id }) => id);
  expect(parties.spent.size).toBeGreaterThan(OWNERS);
  expect(active.filter((id) => parties.spent.has(id))).toEqual([]);
  expect(await compareCommitments(site, check.with(-1, new Date().toISOString()))).toMatchObject([
    { code: 'COMMITMENTS_MATCH' },
    agreed,
  ]);
}

(program === undefined || dar === undefined ? test.skip : test)(
  'a disabled participant’s external parties and tokens move to a new one (needs LEDGERHOLD_CANTON and LEDGERHOLD_TOKEN_DAR)',
  moveParticipant,
  TIME_LIMIT_MS,
);
