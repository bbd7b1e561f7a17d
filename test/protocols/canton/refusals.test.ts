import { expect, test } from '@jest/globals';
import type { Manifest } from '#core/sets/manifest.ts';
import { canton } from '#protocols/canton/canton.ts';
import { findRefusal } from '#protocols/canton/refusals.ts';
import { TOPOLOGY, TRUST_CERTIFICATE } from '#protocols/canton/topology.ts';
import { MemoryVault } from '#test/fakes/memory-vault.ts';
import {
  BEFORE_ROTATION,
  backUp,
  editRows,
  NEW_KEYS,
  omitKeys,
  omitSerials,
  REVOKED_KEYS,
  ROTATED,
  ROTATED_ID,
  SEQUENCER,
  SYNCHRONIZER,
} from '#test/support/sets/rotated-participant.ts';
import { createSourceComparison, type SourceSet } from '#vault/checks/fit.ts';
import type { VaultCheckPorts } from '#vault/checks/ports.ts';
import type { JudgedSet } from '#vault/checks/sets.ts';

const backUpSequencer = (tables = SEQUENCER) => backUp(tables, { role: 'sequencer' });
const setMember = (columns: object) =>
  editRows(SEQUENCER, 'sequencer_members', (row) => (row['member'] === ROTATED_ID ? { ...row, ...columns } : row));

const DISABLED = setMember({ status: '2' });
const DEPARTED = editRows(SEQUENCER, TOPOLOGY, (row) =>
  row['transaction_type'] === TRUST_CERTIFICATE ? { ...row, operation: '2' } : row,
);

test('a sequencer serves a participant whose backup has its present keys', async () => {
  expect(findRefusal(await backUp(ROTATED), [await backUpSequencer()])).toBeUndefined();
});

test.each([
  ['is disabled', DISABLED],
  ['is disabled before Canton 3.7', setMember({ enabled: 'f' })],
  ['has revoked its trust certificate', DEPARTED],
])('a participant that %s is refused', async (_, tables) => {
  expect(findRefusal(await backUp(ROTATED), [await backUpSequencer(tables)])?.text).toMatch(
    /would refuse it: in sync\/7/,
  );
});

test('another sequencer or synchronizer may still serve a disabled participant', async () => {
  const facts = { 'participant.synchronizers': `${SYNCHRONIZER} two::1220ff::38-0` };
  const disabled = await backUpSequencer(DISABLED);

  expect(findRefusal(await backUp(ROTATED), [disabled, await backUpSequencer()])).toBeUndefined();
  expect(findRefusal(await backUp(ROTATED, { facts }), [disabled])).toBeUndefined();
});

test('a participant that all its synchronizers have disabled is refused, whatever others say', async () => {
  const OTHER = 'two::1220ff::38-0';
  const backUpOther = (tables: typeof SEQUENCER) =>
    backUp(tables, { role: 'sequencer', facts: { 'sequencer.historyScope': OTHER } });
  const onBoth = await backUp(ROTATED, { facts: { 'participant.synchronizers': `${SYNCHRONIZER} ${OTHER}` } });
  const disabled = await backUpSequencer(DISABLED);

  expect(findRefusal(await backUp(ROTATED), [disabled, await backUpOther(SEQUENCER)])?.text).toContain('would refuse');
  expect(findRefusal(onBoth, [disabled, await backUpOther(DISABLED)])?.text).toContain('would refuse');
});

test('each member of a node is compared, and with its own keys', async () => {
  const backup = await backUp(BEFORE_ROTATION, { facts: { 'mediator.identity': 'MED::first' } });
  const components = [{ component: 'mediator', role: 'mediator' }, ...backup.components];
  const { facts } = await backUpSequencer();
  const memberKeys = `MED::other,2 ${facts['sequencer.memberKeys']}`;
  const sequencer = await backUp(SEQUENCER, { role: 'sequencer', facts: { 'sequencer.memberKeys': memberKeys } });

  expect(findRefusal({ ...backup, components } as Manifest, [sequencer])?.text).toContain(
    'participant: it lacks the key',
  );
});

test('a backup from before a rotation that the sequencer’s backup shows is refused', async () => {
  expect(findRefusal(await backUp(BEFORE_ROTATION), [await backUpSequencer()])).toEqual({
    text: expect.stringContaining(`lacks the key ${NEW_KEYS[0]?.slice(0, 16)}`),
    remedy: expect.stringContaining('ledgerhold backup --node validator-1'),
  });
});

test('a backup that is later than the sequencer’s may lack the keys that it has deleted', async () => {
  const later = await backUp(omitKeys(ROTATED, NEW_KEYS), { facts: { 'participant.presentKeySerial': '9' } });

  expect(findRefusal(later, [await backUpSequencer()])).toBeUndefined();
});

test('a mediator lacks a key only if its backup is from before that key', async () => {
  const [from = '', to = ''] = ['PAR::', 'MED::'].map((prefix) => Buffer.from(prefix).toString('hex'));
  const toMediator = (tables: typeof ROTATED) =>
    editRows(tables, TOPOLOGY, (row) => ({ ...row, instance: row['instance']?.replaceAll(from, to) ?? null }));
  const facts = { 'mediator.identity': ROTATED_ID.replace('PAR::', 'MED::') };
  const backUpMediator = (tables: typeof ROTATED) => backUp(toMediator(tables), { role: 'mediator', facts });

  const late = await backUpSequencer(toMediator(SEQUENCER));
  expect(findRefusal(await backUpMediator(BEFORE_ROTATION), [late])?.text).toContain('lacks the key');

  // The sequencer's backup is from the middle of the rotation, and the mediator has since deleted its old keys.
  const reopened = editRows(omitSerials(SEQUENCER, 3, 4, 5), TOPOLOGY, (row) =>
    row['serial_counter'] === '2' ? { ...row, valid_until: null } : row,
  );
  const early = await backUpSequencer(toMediator(reopened));
  expect(early.facts['sequencer.memberKeys']).toMatch(/^MED::.*,2,/);
  expect(findRefusal(await backUpMediator(omitKeys(ROTATED, REVOKED_KEYS)), [early])).toBeUndefined();
});

test('`status` does not count a refused backup as restorable', async () => {
  const judge = (manifest: Manifest) =>
    ({ id: 'a/7', status: { manifest, receipts: new Map() } }) as unknown as JudgedSet;
  const source = {
    node: 'sync',
    newest: judge(await backUpSequencer(DISABLED)),
    sets: { readRestoreLog: async () => [] },
  };
  const ports = { vault: new MemoryVault(), lookupProtocol: () => canton } as unknown as VaultCheckPorts;

  const compare = await createSourceComparison('validator-1', [source as unknown as SourceSet], canton.laws, ports);

  expect(compare(judge(await backUp(ROTATED)))).toMatchObject({
    cause: 'conflict',
    remedy: expect.stringContaining('Onboard a new node'),
  });
});
