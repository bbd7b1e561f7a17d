import { beforeAll, expect, test } from '@jest/globals';
import { NetworkName } from '#core/names.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { VOLUME_FACT } from '#core/sets/volumes.ts';
import { getLightningKey, getManifestKey } from '#vault/layout/layout.ts';
import { type VerifyOptions, verifyVault } from '#vault/verify/verify.ts';
import { TimedVault } from '../../fakes/timed-vault.ts';
import { CHAIN_NODE, type HistoryFixture } from '../../support/chain/toy-history.ts';
import { forgeDocument } from '../../support/forge.ts';
import { createThreeRunHistory } from '../../support/members/copy.ts';
import { runToyBackup, toyProtocol } from '../../support/sets/toy-sets.ts';

let fixture: HistoryFixture;
beforeAll(async () => {
  fixture = await createThreeRunHistory();
  for (const slot of ['one', 'two']) await runToyBackup(fixture, slot, { network: NetworkName.parse('acme') });
});

async function limits(more: Partial<VerifyOptions> = {}) {
  const { vault, keys } = fixture;
  const options = { vault, publicKeys: [keys.publicKey], lookupProtocol: () => toyProtocol, depth: 'bytes' } as const;
  const { status, claimed, skipped } = await verifyVault({ ...options, ...more });
  expect(status).toBe('proven');
  return { claimed: claimed.map(({ code }) => code), skipped: skipped.map(({ code }) => code) };
}

const committed: VerifyOptions['deepChain'] = async () => ({
  findings: [{ level: 'note', code: 'BLOCKS_COMMITTED', about: CHAIN_NODE, text: 'committed by 3 of 4 validators' }],
});

test.each<[string, Partial<VerifyOptions>, string[]]>([
  ['--all with a genesis', { deepChain: committed }, []],
  ['--all without one', {}, ['SEALS']],
  ['default options', { newest: true, deepChain: committed }, ['SETS', 'CHAIN_FILES']],
  ['--quick', { newest: true, depth: 'structure' }, ['SETS', 'BYTES']],
  ['--no-chain-files', { chainFiles: false }, ['CHAIN_FILES']],
  ['one backup', { sets: ['toy-1/1'] }, ['SETS', 'HISTORIES']],
])('verify reports which checks it skipped when run with %s', async (_, more, skipped) => {
  expect((await limits(more)).skipped).toEqual(skipped);
});

test('verify says that it skips a Core Lightning node’s replicated changes', async () => {
  const vault = TimedVault.of(fixture.vault);
  vault.objects.set(getLightningKey('shop', 1), Buffer.from('damaged'));
  expect((await limits({ vault })).skipped).toContain('LIGHTNING');
});

test('verify lists what it has to take on trust, such as backup dates', async () => {
  expect((await limits()).claimed).toEqual(['DATES', 'CONTENTS', 'NOTES', 'ACTS', 'VALIDATORS', 'RUNS']);
});

test('verify says that it has not checked a backup’s volume snapshot', async () => {
  const vault = TimedVault.of(fixture.vault);
  await forgeDocument<Manifest>(vault.objects, fixture.keys.signer, getManifestKey('toy-1', 2), ({ facts }) => ({
    facts: { ...facts, [`app.${VOLUME_FACT}`]: 'eu-west-1/snap-1' },
  }));
  expect((await limits({ vault })).claimed).toContain('VOLUMES');
});
