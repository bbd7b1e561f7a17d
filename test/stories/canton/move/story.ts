import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import * as z from 'zod';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { CantonImportJson, type ImportResult } from '#ledgers/canton/import/json.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { pollUntilDefined } from '#test/support/processes.ts';
import { CURVES, createOwnerKey, type OwnerKey } from '#test/support/sets/owner-keys.ts';
import type { Contract, Network, Participant } from './network.ts';

const CONCURRENCY = 4;
/** So many owners also have the second token, and spend before the move. */
const BUSY_OWNERS = 4;

const CONFIG = {
  network: 'acme',
  vault: { folder: './vault' },
  encryption: 'none',
  signing: { keyFile: './signing-key.pem' },
  nodes: ['bank', 'shop'].map((name) => ({
    name,
    protocol: 'canton',
    components: { participant: { postgres: { url: { env: name.toUpperCase() } } } },
  })),
};

export interface Site {
  readonly network: Network;
  readonly folder: string;
  /** Runs Ledgerhold in the folder, with `--json`. */
  run(args: readonly string[], env: Readonly<Record<string, string>>): Promise<Record<string, unknown>>;
}

export interface Parties {
  /** Of the first token, on `shop`. It also receives every payment. */
  readonly issuer: string;
  /** Local parties of `bank`. The first issues the second token. */
  readonly mint: string;
  readonly treasury: string;
  readonly owners: ReadonlyMap<string, OwnerKey>;
  /** The key that signs a party's hosting, if its owner has delegated that. */
  readonly delegates: ReadonlyMap<string, OwnerKey>;
  /** Every holding that was spent. */
  readonly spent: Set<string>;
}

export const runAs = ({ network, run }: Site, bank: Participant, ...args: string[]) =>
  run(args, { BANK: network.getUrl(bank), SHOP: network.getUrl('shop') });

export const select = (contracts: readonly Contract[], template: string, ...parties: string[]): Contract[] =>
  contracts.filter((each) => each.template === template && parties.every((party) => each.stakeholders.includes(party)));

export const listHosted = async ({ network }: Site, node: Participant): Promise<string[]> =>
  (await network.ask(`hosted ${node}`)).split(' ');

/** Waits until both participants have processed what was sent before. */
export async function settle({ network }: Site, node: Participant): Promise<void> {
  for (const each of [node, 'shop']) await network.ask(`tick ${each}`);
}

export async function createParties(site: Site, dar: string, count: number): Promise<Parties> {
  const { network, folder } = site;
  await writeFile(join(folder, 'ledgerhold.yaml'), JSON.stringify(CONFIG));
  await generateSigningKeyFile(join(folder, 'signing-key.pem'));
  for (const node of ['bank', 'shop']) await network.ask(`upload ${node} ${dar}`);

  const keys = Array.from({ length: count }, (_, index) => createOwnerKey(CURVES[index % CURVES.length]));
  const allocate = async (key: OwnerKey): Promise<[string, OwnerKey]> => {
    const command = `external bank owner-${keys.indexOf(key)} ${key.curve} ${key.der.toString('hex')}`;
    return [await network.askSigned(command, key), key];
  };
  const owners = new Map(await mapConcurrent(keys, allocate, CONCURRENCY));
  const issuer = await network.ask('local shop issuer');
  const mint = await network.ask('local bank mint');
  const treasury = await network.ask('local bank treasury');

  const [party = '', root = createOwnerKey()] = [...owners][0] ?? [];
  const delegate = createOwnerKey('P-256');
  for (const { curve, der } of [root, delegate])
    await network.askSigned(`delegate bank ${party} ${curve} ${der.toString('hex')}`, root);

  await settle(site, 'bank');
  return { issuer, mint, treasury, owners, delegates: new Map([[party, delegate]]), spent: new Set() };
}

export async function issueTokens(site: Site, parties: Parties): Promise<void> {
  const { network } = site;
  const { issuer, mint, treasury, owners } = parties;
  const holders = [treasury, ...owners.keys()];
  const busy = holders.slice(0, 1 + BUSY_OWNERS);
  await network.ask(`issue shop ${issuer} ${holders.join(' ')}`);
  await network.ask(`issue bank ${mint} ${[...new Set([...busy, ...holders.slice(-2)])].join(' ')}`);
  await settle(site, 'bank');

  const accept = ({ id, stakeholders }: Contract) => {
    const receiver = stakeholders.at(-1) ?? '';
    return network.askSigned(`accept bank ${receiver} ${id}`, owners.get(receiver));
  };
  await mapConcurrent(select(await network.listContracts('bank'), 'TokenTransferOffer'), accept, CONCURRENCY);
  await spend(site, parties, 'bank', busy);
}

/** Each party spends its holding of each token, and keeps the change. */
export async function spend(
  site: Site,
  parties: Parties,
  node: Participant,
  spenders: readonly string[],
): Promise<void> {
  const { network } = site;
  const { issuer, mint, owners, spent } = parties;
  await settle(site, node);
  const contracts = await network.listContracts(node);

  const spendAll = async (party: string): Promise<void> => {
    assert.equal(select(contracts, 'Token', party, issuer).length, 1, `${party} must have one holding`);
    for (const admin of [issuer, mint]) {
      for (const { id } of select(contracts, 'Token', party, admin)) {
        await network.askSigned(`spend ${node} ${party} ${admin} ${id} ${issuer}`, owners.get(party));
        spent.add(id);
      }
    }
  };
  await mapConcurrent(spenders, spendAll, CONCURRENCY);
}

/** Follows the manual until the new participant has joined. Resolves to the old one's contracts. */
export async function replaceParticipant(site: Site, { treasury, owners }: Parties): Promise<Contract[]> {
  const { network, folder } = site;
  await settle(site, 'bank');
  const contracts = await network.listContracts('bank');
  await network.ask('disable bank');

  const keyFile = join(folder, 'namespace.key');
  const namespace = await network.ask(`download bank ${keyFile}`);
  await network.ask('stop bank');
  const exported = await runAs(
    site,
    'bank',
    'canton',
    'export',
    '--node',
    'bank',
    '--from',
    'database',
    '--to',
    'export',
  );
  assert.equal(exported['code'], 'EXPORTED', JSON.stringify(exported['refusals'] ?? exported));

  for (const command of ['start heir', `adopt heir ${keyFile} ${namespace}`, 'join heir']) await network.ask(command);

  // Splice would do this to every party. Here, the others stay with the old participant.
  for (const party of [...owners.keys()].slice(1, 3)) await network.ask(`rehost heir ${party}`);
  await network.ask(`rehost heir ${treasury} heir`);
  return contracts;
}

export async function prepareImport(site: Site, to: string, ...more: string[]): Promise<ImportResult> {
  const result = await runAs(site, 'heir', 'canton', 'prepare-import', 'export', '--node', 'bank', '--to', to, ...more);
  assert.equal(result['error'], undefined);
  return CantonImportJson.parse(result);
}

const HashLine = z.looseObject({ party: z.string(), hash: z.string() });

/** Does what the owners do. `late` signs nothing, and `careless` signs another hash. */
export async function signHashes(
  site: Site,
  { owners, delegates }: Parties,
  from: string,
  { late, careless }: { readonly late?: string; readonly careless?: string } = {},
): Promise<string> {
  const text = await readFile(join(site.folder, from, 'hashes.jsonl'), 'utf8');
  const requests = text
    .trimEnd()
    .split('\n')
    .map((line) => HashLine.parse(JSON.parse(line)));
  for (const { party, hash } of requests) assert.equal(hash, await site.network.ask(`hash heir ${party}`));

  const answers = requests
    .filter(({ party }) => party !== late)
    .map(({ party, hash }) => {
      const signature = (delegates.get(party) ?? owners.get(party))?.sign(party === careless ? hash.slice(4) : hash);
      return `${JSON.stringify({ party, signature })}\n`;
    });
  await writeFile(join(site.folder, `${from}.jsonl`), answers.join(''));
  return `${from}.jsonl`;
}

/** Resolves to the arguments of the check that the script prints. */
export async function runImport({ network, folder }: Site, name: string): Promise<string[]> {
  const { exit, output } = await network.runImport(join(folder, name));
  assert.equal(exit, 0, output);
  return /ledgerhold (canton commitments .*)/.exec(output)?.[1]?.replaceAll("'", '').split(' ') ?? assert.fail(output);
}

/** Asserts that the new participant has exactly these contracts of each party that it hosts, and resolves to those. */
export async function assertHostedHave(site: Site, contracts: readonly Contract[]): Promise<string[]> {
  const hosted = await listHosted(site, 'heir');
  const listIds = (all: readonly Contract[]) =>
    all.flatMap(({ id, stakeholders }) => (stakeholders.some((party) => hosted.includes(party)) ? id : [])).toSorted();
  assert.deepEqual(listIds(await site.network.listContracts('heir')), listIds(contracts));
  return hosted;
}

/** Resolves to the verdicts of the new participant and of its counterparty. */
export async function compareCommitments(site: Site, args: readonly string[]): Promise<Record<string, unknown>[]> {
  const check = (node: string) => runAs(site, 'heir', ...args, '--node', node);
  const probe = async () => {
    await settle(site, 'heir');
    const verdicts = [await check('bank'), await check('shop')];
    return verdicts.every(({ agree, disagree }) => agree !== 0 || disagree !== 0) ? verdicts : undefined;
  };
  return pollUntilDefined(probe, 'the commitments', 5000);
}
