import { join } from 'node:path';
import { test } from '@jest/globals';
import { createTempFolder } from '#test/support/chain/geth.ts';
import { runCli } from '#test/support/cli/cli.ts';
import { PARTY_HINT } from '../campaign/config.ts';
import { startSuperValidator } from '../campaign/super-validator.ts';
import { openNetwork } from './network.ts';
import * as steps from './story.ts';

const { LEDGERHOLD_CANTON: canton, LEDGERHOLD_SPLICE_NODE: splice, LEDGERHOLD_TOKEN_DAR: dar } = process.env;

const TIME_LIMIT_MS = 90 * 60_000;

async function moveValidator(): Promise<void> {
  await using temp = await createTempFolder();
  const folder = temp.path;
  const programs = { canton: canton ?? '', splice: splice ?? '' };
  await using _superValidator = await startSuperValidator(programs, folder);
  await using network = await openNetwork(programs, folder, folder);
  const run: steps.Site['run'] = async (args, urls) => {
    const env = { ...process.env, ...urls, BANK_APP: `${urls['BANK']}_app`, XDG_STATE_HOME: join(folder, 'state') };
    return (await runCli([...args, '--json'], { cwd: folder, env })).json();
  };
  const site: steps.Site = { network, folder, run };

  await steps.writeConfig(site);
  const old = await steps.onboardValidator(site, PARTY_HINT);
  const parties = await steps.createParties(site, dar ?? '');
  await steps.trade(site, parties);

  const recovery = await steps.exportValidator(site, parties, old);
  const story = { site, parties, recovery, heir: steps.createHeir(site, recovery) };
  const owners = [...parties.owners.keys()];
  // This owner does not sign, and must not keep the others from moving.
  const late = owners.pop() ?? '';
  await steps.startHeir(story);
  await steps.prepareAsPrinted(story, late);
  await steps.interruptImport(story);
  await steps.finishImport(story);
  await steps.bindWalletUser(story);
  await steps.spendAll(story, owners);
  await steps.spendFromWallet(story);

  await steps.assertHoldingsAgree(story, owners);
  await steps.assertCommitmentsMatch(site, recovery, new Date().toISOString());
  await steps.backUp(site, 'heir', '--reason', 'config-change');
}

([canton, splice, dar].includes(undefined) ? test.skip : test)(
  'a validator’s wallets, external parties and tokens move to a new participant (needs LEDGERHOLD_CANTON, LEDGERHOLD_SPLICE_NODE and LEDGERHOLD_TOKEN_DAR)',
  moveValidator,
  TIME_LIMIT_MS,
);
