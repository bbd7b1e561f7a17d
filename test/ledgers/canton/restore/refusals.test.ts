import { beforeEach, expect, test } from '@jest/globals';
import type { DatabasePlan } from '#core/restore/database-plan.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import type { StepSource } from '#features/restore/contracts/recovery.ts';
import type { RestorePlanRequest } from '#features/restore/contracts/request.ts';
import type { RecoveredNode } from '#features/restore/deployment/node.ts';
import type { PlanSurvey } from '#features/restore/plan/plan-survey.ts';
import type { VaultContext } from '#features/shared/context.ts';
import type { ExportResult } from '#ledgers/canton/export/json.ts';
import { canton } from '#protocols/canton/canton.ts';
import { MemoryVault } from '#test/fakes/memory-vault.ts';
import { replaceExports } from '#test/support/restore/replace-exports.ts';
import {
  BEFORE_ROTATION,
  backUp,
  editRows,
  ROTATED,
  ROTATED_ID,
  SEQUENCER,
} from '#test/support/sets/rotated-participant.ts';

const NODE = 'validator-1';
const DISABLED = editRows(SEQUENCER, 'sequencer_members', (row) =>
  row['member'] === ROTATED_ID ? { ...row, status: '2' } : row,
);

let newest: Record<string, Manifest>;
let vault: MemoryVault;
await replaceExports('vault/sets/newest', { findNewestManifest: async (_: unknown, node: string) => newest[node] });
await replaceExports('ledgers/canton/restore/plan/sequencers/choose', {
  chooseWithQuorums: async () => {
    const ofApp = { components: [], facts: {} };
    const sets = [ofApp, newest[NODE]].map((manifest) => ({ backup: { id: `${NODE}/7`, status: { manifest } } }));
    return { choice: { sets, decisions: [], parts: [] }, outlooks: [] };
  },
});
await replaceExports('ledgers/canton/restore/plan/synchronizers', { listSynchronizerCautions: () => [] });
const { recordExport } = await import('#ledgers/canton/export/records.ts');
const { synchronizerRules } = await import('#ledgers/canton/restore/groups.ts');
const { checkRejoining } = await import('#ledgers/canton/restore/refusals.ts');

const components = { mediator: {}, sequencer: {} };
const nodes = ['sync', 'sync-archive'].map((name) => ({ name, protocol: 'canton', components }));
const loaded = { config: { nodes } };

beforeEach(async () => {
  vault = new MemoryVault();
  newest = { [NODE]: await backUp(ROTATED), sync: await backUp(SEQUENCER, { role: 'sequencer' }) };
});

function choose(request: RestorePlanRequest = {}) {
  const survey = { configured: loaded, lost: new Set(), options: { vault } } as unknown as PlanSurvey;
  return synchronizerRules.choose(survey, request, async () => {});
}

/**
 * The codes of the notices, and the steps before the first change. With a backup, a log restores only the app. Without
 * one, it restores only the participant.
 */
async function check(backup: Manifest | undefined) {
  const parts = ['app', 'participant'].map((role) => ({ node: NODE, component: role, role }));
  const sets = backup === undefined ? [] : [{ manifest: backup, plan: { components: parts } }];
  const isByLog = (role: string) => (role === 'app') === (backup !== undefined);
  const plan = { parts: parts.map((part) => ({ ...part, choice: { kind: isByLog(part.role) ? 'time' : 'set' } })) };
  const { notices, version } = await checkRejoining(
    { ctx: { findConfig: () => loaded }, vault } as unknown as StepSource,
    { name: NODE, protocol: canton, parts, sets } as unknown as RecoveredNode,
    plan as unknown as DatabasePlan,
  );
  return [...notices.map(({ code }) => code), ...version.map(({ id }) => id)];
}

test('no plan is made for a participant that its synchronizer has disabled, unless that is accepted', async () => {
  await expect(choose()).resolves.toBeDefined();

  newest['sync'] = await backUp(DISABLED, { role: 'sequencer' });
  await expect(choose()).rejects.toThrow('its synchronizer would refuse it');
  await expect(choose({ accept: ['old'] })).resolves.toBeDefined();
  await expect(choose({ only: 'app' })).resolves.toBeDefined();
});

test('the sequencer’s archive from before the exclusion does not count as another sequencer', async () => {
  newest['sync'] = await backUp(DISABLED, { role: 'sequencer' });
  newest['sync-archive'] = await backUp(SEQUENCER, { role: 'sequencer', facts: { 'sequencer.archiveOf': 'sync' } });

  await expect(choose()).rejects.toThrow('its synchronizer would refuse it');
  expect(await check(newest[NODE])).toContain('SYNCHRONIZER_REFUSES');
});

test('a run asks before it restores a participant that is disabled, or that lacks a key which its log would have', async () => {
  const asked = ['SYNCHRONIZER_REFUSES', `rejoin-${NODE}`];
  expect(await check(newest[NODE])).toEqual([]);

  newest[NODE] = await backUp(BEFORE_ROTATION);
  expect([await check(newest[NODE]), await check(undefined)]).toEqual([asked, []]);

  newest['sync'] = await backUp(DISABLED, { role: 'sequencer' });
  expect(await check(undefined)).toEqual(asked);
});

test('a run asks about an export of the participant’s contracts, until a backup shows that it has run on', async () => {
  const ctx = { openVault: async () => vault, access: {}, findConfig: () => undefined } as unknown as VaultContext;
  await recordExport(ctx, { participant: ROTATED_ID, offset: 40, at: '2026-11-01T00:00:00.000Z' } as ExportResult);
  const backUpAt = (offset: string) => backUp(ROTATED, { facts: { 'participant.historyEnd': offset } });

  newest[NODE] = await backUpAt('40');
  expect(await check(await backUpAt('30'))).toEqual(['CONTRACTS_EXPORTED', `rejoin-${NODE}`]);

  newest[NODE] = await backUpAt('41');
  expect(await check(await backUpAt('30'))).toEqual([]);
});
