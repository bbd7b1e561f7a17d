import { expect, test } from '@jest/globals';
import { NetworkName, NodeName } from '#core/names.ts';
import {
  appendIdentityRecord,
  describeNewerDamage,
  listCurrentRecords,
  NODE_IDS,
  readIdentityLog,
} from '#vault/chain/identity.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { verifyLedgerRecords } from '#vault/verify/verify-records.ts';
import { CountingVault } from '../../fakes/counting-vault.ts';
import { generateKeys } from '../../support/sets/toy-sets.ts';

const keys = generateKeys();
const network = NetworkName.parse('toy-net');
const node = NodeName.parse('consortium');

async function append(vault: CountingVault, digit: string): Promise<void> {
  const ports = { vault, signer: keys.signer, clock: { now: () => new Date('2026-11-01T00:00:00Z') } };
  const ids = { 'bank-a': digit.repeat(128) };
  await appendIdentityRecord(ports, NODE_IDS, { format: 'ledgerhold/chain-node-ids/1', network, node, ids });
}

async function storeThreeVersions(): Promise<CountingVault> {
  const vault = new CountingVault();
  for (const digit of ['1', '2', '3']) await append(vault, digit);
  return vault;
}

const findKeys = (vault: CountingVault, pattern: RegExp) =>
  [...vault.objects.keys()].filter((key) => pattern.test(key));
const readLog = (vault: CountingVault) => readIdentityLog(vault, NODE_IDS, node, [keys.publicKey]);
const listCurrentVersions = async (vault: CountingVault) =>
  listCurrentRecords(await readLog(vault)).map(({ version }) => version);

async function verify(vault: CountingVault): Promise<string[]> {
  const trust = await resolveTrustedKeys(vault, [keys.publicKey]);
  const { findings } = await verifyLedgerRecords({ vault, network, trust, isRead: true });
  return findings.map(({ code }) => code);
}

test('whole records verify, and all are current', async () => {
  const vault = await storeThreeVersions();
  expect([await verify(vault), await listCurrentVersions(vault)]).toEqual([[], [1, 2, 3]]);
});

test.each([
  ['the first record', /00000001_/, [2, 3]],
  ['a record in the middle', /00000002_/, [3]],
  ['the newest record, whose signature is left', /00000003_.*json$/, []],
])('`verify` reports the loss of %s, and no older record is current', async (_, pattern, current) => {
  const vault = await storeThreeVersions();
  for (const key of findKeys(vault, pattern)) await vault.remove(key);

  expect([await verify(vault), await listCurrentVersions(vault)]).toEqual([['KEY_RECORD_MISSING'], current]);
});

test.each([/00000003_.*json$/, /00000003_.*sig$/])(
  'after damage to %s, a record is in doubt until a newer one is stored',
  async (pattern) => {
    const vault = await storeThreeVersions();
    for (const key of findKeys(vault, pattern)) vault.overwrite(key, Buffer.from('{}'));

    const log = await readLog(vault);
    const doubt = expect.stringContaining('00000003_');
    expect(log.records.map((record) => describeNewerDamage(log, record))).toEqual([doubt, doubt]);

    await append(vault, '3');
    expect(await listCurrentVersions(vault)).toEqual([4]);
  },
);
