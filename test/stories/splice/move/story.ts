import assert from 'node:assert/strict';
import { copyFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type * as z from 'zod';
import { generateAgeIdentity } from '#io/crypto/age.ts';
import { CantonImportJson } from '#ledgers/canton/import/json.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { RecoverJson } from '#protocols/canton/splice/disaster/json.ts';
import { parseParticipantId } from '#protocols/canton/splice/disaster/participant-ids.ts';
import { pollUntilDefined } from '#test/support/processes.ts';
import type { Participant } from '../../canton/move/network.ts';
import {
  type Site as CantonSite,
  compareCommitments,
  issueTokens,
  listHosted,
  type Parties,
  runAs,
  runImport,
  select,
  settle,
  signHashes,
  spend,
} from '../../canton/move/story.ts';
import { ADMIN_USER, AUDIENCE, OPERATOR_USER, SCAN_URL, VALIDATOR_URL } from '../campaign/config.ts';
import { requestOnboardingSecret } from '../campaign/super-validator.ts';
import { expectSameParties, followWalletAdvice, register, tap } from '../campaign/users.ts';
import type { Validator } from '../campaign/validator.ts';
import { callUntilAccepted } from '../campaign/wallet-api.ts';
import { onboardExternalParty, payFromWallet, spendCoin, waitForExternalCoins } from './coins.ts';
import type { SpliceNetwork } from './network.ts';

const WALLET_USER = 'treasurer';
const OWNERS = 3;
const HOLDINGS = ['Amulet', 'Token'];

export interface Site extends CantonSite {
  readonly network: SpliceNetwork;
}

/** The operator's party is the `mint`, and the wallet user's the `treasury`. */
export interface Story {
  readonly site: Site;
  readonly parties: Parties;
  readonly recovery: z.infer<typeof RecoverJson>;
  readonly heir: Validator;
}

const toComponent = (env: string) => ({ postgres: { url: { env } } });

export async function writeConfig({ folder }: Site): Promise<void> {
  const { identity, recipient } = await generateAgeIdentity();
  const bank = {
    name: 'bank',
    protocol: 'splice',
    scan: SCAN_URL,
    identities: { url: VALIDATOR_URL, auth: { unsafe: { user: ADMIN_USER, audience: AUDIENCE } } },
    components: { participant: toComponent('BANK'), 'validator-app': toComponent('BANK_APP') },
  };
  const config = {
    network: 'acme',
    vault: { folder: './vault' },
    encryption: { recipients: [recipient] },
    signing: { keyFile: './signing-key.pem' },
    nodes: [bank, { name: 'shop', protocol: 'canton', components: { participant: toComponent('SHOP') } }],
  };
  await writeFile(join(folder, 'ledgerhold.yaml'), JSON.stringify(config));
  await writeFile(join(folder, 'identity.txt'), identity, { mode: 0o600 });
  await generateSigningKeyFile(join(folder, 'signing-key.pem'));
}

/** As with Docker Compose, the party hint is the participant's name, so Splice will unhost the external parties. */
export async function onboardValidator({ network }: Site, partyHint: string): Promise<Validator> {
  const settings = { onboardingSecret: await requestOnboardingSecret(), participantName: partyHint, partyHint };
  const validator = network.createValidator('bank', settings);
  await validator.start();
  return validator;
}

export async function createParties({ network }: Site, dar: string): Promise<Parties> {
  const { party_id: mint } = await callUntilAccepted<{ party_id: string }>(OPERATOR_USER, 'v0/validator-user');
  const user = await register(WALLET_USER);
  for (const each of [{ name: OPERATOR_USER, party: mint }, user]) await tap(each, 100);

  const owners = new Map<string, Awaited<ReturnType<typeof onboardExternalParty>>[1]>();
  for (let index = 0; index < OWNERS; index += 1) owners.set(...(await onboardExternalParty(`owner-${index}`)));
  for (const party of owners.keys()) await payFromWallet(WALLET_USER, party, 10);

  for (const node of ['bank', 'shop']) await network.ask(`upload ${node} ${dar}`);
  const issuer = await network.ask(`local shop issuer-of-${mint.split('::', 1).join()}`);
  await network.ask(`grant shop ${ADMIN_USER} ${issuer}`);
  await network.ask(`grant bank ${ADMIN_USER}`);
  return { issuer, mint, treasury: user.party, owners, delegates: new Map(), spent: new Set() };
}

/** Holdings are spent after the backup, so that only the database has the last state. */
export async function trade(site: Site, parties: Parties): Promise<void> {
  await backUp(site, 'bank');
  await issueTokens(site, parties);
  await settle(site, 'bank');
}

export async function backUp(site: Site, node: Participant, ...more: string[]): Promise<void> {
  const result = await runAs(site, node, 'backup', '--node', 'bank', ...more);
  assert.equal(result['ok'], true, JSON.stringify(result));
}

/** The arguments of the printed command that matches. */
function findPrinted({ steps }: Story['recovery'], pattern: RegExp): string[] {
  const line = steps.flatMap(({ lines }) => lines).find((each) => pattern.test(each));
  return (line ?? assert.fail(`no step matches ${pattern}`)).replaceAll("'", '').split(' ').slice(1);
}

/** Follows `splice recover` until the export is written. */
export async function exportValidator(site: Site, parties: Parties, old: Validator): Promise<Story['recovery']> {
  const printed = await runAs(site, 'bank', 'splice', 'recover', '--node', 'bank', '--identity', 'identity.txt');
  assert.equal(printed['ok'], true, JSON.stringify(printed));
  const recovery = RecoverJson.parse(printed);
  assert.deepEqual(recovery.leftBehind?.externalParties, [...parties.owners.keys()]);
  assert.deepEqual(recovery.leftBehind.dars, ['splice-test-token-v1']);

  await old.kill();
  const summary = await runAs(site, 'bank', ...findPrinted(recovery, /canton export .*database$/));
  const args = findPrinted(recovery, /canton export .*OFFSET$/).with(-1, String(summary['offset']));
  const exported = await runAs(site, 'bank', ...args);
  assert.equal(exported['code'], 'EXPORTED', JSON.stringify(exported['refusals'] ?? exported));
  return recovery;
}

/** These are the settings that the printed options of `start.sh` make. */
export function createHeir({ network }: Site, { participant, partyHint, file }: Story['recovery']): Validator {
  const participantName = parseParticipantId(participant).name;
  return network.createValidator('heir', { onboardingSecret: '', participantName, partyHint, identitiesFile: file });
}

/** Before the app is stopped, its wallet may spend a coin that the old participant still has. */
export async function startHeir({ site, parties, heir }: Story): Promise<void> {
  await heir.start();
  await heir.killProcess('app');
  await site.network.ask(`grant heir ${ADMIN_USER}`);
  await spendCoin(site, parties, 'heir', [parties.mint, parties.mint]);
}

export async function prepareAsPrinted({ site, parties, recovery }: Story, late: string): Promise<void> {
  const prepare = async (pattern: RegExp) => {
    const result = await runAs(site, 'heir', ...findPrinted(recovery, pattern));
    assert.equal(result['code'], 'PREPARED', JSON.stringify(result));
    return CantonImportJson.parse(result);
  };
  const first = await prepare(/prepare-import .* --to import$/);
  assert.deepEqual([first.unsigned.length, first.leftOut, first.contracts.fromScan], [OWNERS, [], 0]);

  const signatures = await signHashes(site, parties, 'import', { late });
  await copyFile(join(site.folder, signatures), join(site.folder, 'signatures.jsonl'));
  const signed = await prepare(/prepare-import .* --to import-signed$/);
  assert.equal(signed.toHost.length, OWNERS - 1);
}

/** Kills the script as soon as the participant shows an imported contract. No external party is hosted by then. */
export async function interruptImport({ site, parties }: Story): Promise<void> {
  const { network, folder } = site;
  const hasToken = async () => select(await network.listContracts('heir'), 'Token').length > 0 || undefined;
  const killed = await network.runImport(join(folder, 'import-signed'), pollUntilDefined(hasToken, 'a token', 200));
  assert.equal(killed.exit, null, killed.output);
  assert.deepEqual(
    (await listHosted(site, 'heir')).filter((party) => parties.owners.has(party)),
    [],
  );
}

/** Runs the script again, waits for the commitments, and starts the app. */
export async function finishImport({ site, recovery, heir }: Story): Promise<void> {
  const time = (await runImport(site, 'import-signed')).at(-1) ?? '';
  await assertCommitmentsMatch(site, recovery, time);
  await heir.start();
}

export async function assertCommitmentsMatch(site: Site, recovery: Story['recovery'], time: string): Promise<void> {
  const verdicts = await compareCommitments(site, findPrinted(recovery, /canton commitments/).with(-1, time));
  const codes = verdicts.map(({ code }) => code);
  assert.deepEqual(codes, ['COMMITMENTS_MATCH', 'COMMITMENTS_MATCH'], JSON.stringify(verdicts));
}

export async function bindWalletUser({ parties, recovery }: Story): Promise<void> {
  const users = [{ name: WALLET_USER, party: parties.treasury }];
  await followWalletAdvice([], recovery);
  await expectSameParties([...users, { name: OPERATOR_USER, party: parties.mint }]);
}

/** Each spends a holding of each token, and a coin. The first receives the coins. */
export async function spendAll({ site, parties }: Story, owners: readonly string[]): Promise<void> {
  const [receiver = ''] = parties.owners.keys();
  for (const party of owners) {
    await waitForExternalCoins(party);
    await spendCoin(site, parties, 'heir', [party, receiver]);
  }
  await spend(site, parties, 'heir', owners);
}

export async function spendFromWallet({ site, parties }: Story): Promise<void> {
  const [receiver = ''] = parties.owners.keys();
  await payFromWallet(WALLET_USER, receiver, 1);
  await spend(site, parties, 'heir', [parties.treasury]);
}

/** The super validator sees each coin, and each holding of its issuer's token. */
export async function assertHoldingsAgree({ site, parties }: Story, owners: readonly string[]): Promise<void> {
  const { issuer, mint, treasury, spent } = parties;
  const holders = [mint, treasury, ...owners];
  const list = async (node: Participant) => {
    const contracts = await site.network.listContracts(node);
    assert.deepEqual(
      contracts.filter(({ id }) => spent.has(id)),
      [],
    );
    const shared = contracts.filter(
      ({ template, stakeholders }) => template !== 'Token' || stakeholders.includes(issuer),
    );
    const held = holders.flatMap((party) => HOLDINGS.flatMap((template) => select(shared, template, party)));
    return held.map(({ id }) => id).toSorted();
  };
  // A wallet may merge its coins between the two reads.
  const agree = async () => isDeepStrictEqual(await list('heir'), await list('shop')) || undefined;
  await pollUntilDefined(agree, 'the same holdings on both participants', 1000);
}
