import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from '@jest/globals';
import type { RestorePlan } from '#core/restore/plan.ts';
import type { CantonWorld } from '#test/support/restore/canton-world.ts';
import { WORLDS } from '#test/support/restore/recovery-kinds.ts';
import { listStepLines, RELEASED_STEPS } from '#test/support/restore/released-steps.ts';

const { toCanonicalBytes } = await import('#core/canonical.ts');
const { openNotes } = await import('#core/restore/notes/notes.ts');
const { ALL_STEPS } = await import('#core/restore/notes/run.ts');
const { sha256 } = await import('#io/crypto/digest.ts');
const { computePlanDigest } = await import('#vault/records/restores.ts');
const { buildRecovery } = await import('#features/restore/plan/build-recovery.ts');
const { listLastRuns, openJournal } = await import('#features/restore/records/journal.ts');
const { loadPlan, writePlans } = await import('#features/restore/run/plans.ts');
const { FailoverWorld } = await import('#test/support/restore/failover-world.ts');
const { SequencersWorld, SurvivorsWorld } = await import('#test/support/restore/sequencers-world.ts');
const { SpliceWorld } = await import('#test/support/restore/splice-world.ts');

/** The sentences that 0.12.0 has stored in its plans. */
const RELEASED: { notes: string[]; after: Record<'canton' | 'splice', string[]> } = JSON.parse(
  readFileSync(join(import.meta.dirname, '../../../fixtures/restore/release-0.12.0.json'), 'utf8'),
);

// The worlds of the other ledgers replace other modules, so each has a `same-steps` test in its own folder.
test.each<[string, () => Promise<CantonWorld>]>([
  ...Object.entries(WORLDS),
  ['failover', () => FailoverWorld.create()],
  ['all four sequencers', () => SequencersWorld.create()],
  ['two of four sequencers', () => SurvivorsWorld.create()],
  ['Splice validator', () => SpliceWorld.create()],
])('the dry run has the steps and conditions of 0.13.0: %s', async (name, create) => {
  await using world = await create();

  const { recovery } = await world.run({ dryRun: true });

  expect(listStepLines(recovery)).toEqual(RELEASED_STEPS[name]);
});

test.each<[string, () => Promise<CantonWorld>]>([
  ['the plan of a network', () => WORLDS.network()],
  ['a failover', () => FailoverWorld.create()],
])('%s ends with the command that waits until duplicates are rejected, as that of a node does', async (_, create) => {
  await using world = await create();

  const waits = [{ id: 'later-timestamp', node: 'bank', component: 'participant', text: 'wait' }];
  const { plan, file, nodePlans } = await loadEdited(world, (each) => ({ ...each, waits }));

  const recovery = await buildRecovery({ ctx: world.ctx, vault: world.vault }, plan, file, nodePlans);

  expect(recovery.after.filter((item) => /restore check .* --wait/.test(item))).toHaveLength(1);
});

/** Writes the world's plan with these changes, and reads it as a run does. */
async function loadEdited(world: CantonWorld, edit: (plan: RestorePlan) => object) {
  const file = await world.writePlan();
  const written = edit(JSON.parse(readFileSync(file, 'utf8')));
  writeFileSync(file, JSON.stringify(written));
  return { ...(await loadPlan(world.ctx, file)), written };
}

async function buildEdited(world: CantonWorld, edit: (plan: RestorePlan) => object) {
  const { plan, file } = await loadEdited(world, edit);
  const recovery = await buildRecovery({ ctx: world.ctx, vault: world.vault }, plan, file);
  return { steps: listStepLines(recovery), closingItems: recovery.after.length };
}

/** A restore by the log of RDS, with every note that has decided something. */
function addSentences(plan: RestorePlan): RestorePlan {
  const log = { source: 'db', to: plan.createdAt };
  const components = plan.components.map((each) => ({
    ...each,
    target: { ...each.target, log },
    notes: RELEASED.notes,
  }));
  return { ...plan, components } as RestorePlan;
}

function addFacts(given: RestorePlan): RestorePlan {
  const plan = addSentences(given);
  const tasks = (['swap', 'start', 'end'] as const).map((when) => ({ when, text: `do this at the ${when}` }));
  const facts = { peerHelp: 'seen', changesVersion: true, tasks } as const;
  return { ...plan, isToLogEnd: true, components: plan.components.map((each) => ({ ...each, ...facts })) };
}

function reword(plan: RestorePlan): RestorePlan {
  const rewordAll = (sentences: readonly string[] = []) => sentences.map((_, index) => `Satz ${index}`);
  const rewordNotices = (notices: RestorePlan['advice'] = []) =>
    notices.map(({ code }, index) => ({ code, message: `Satz ${index}` }));
  return {
    ...plan,
    components: plan.components.map((each) => ({
      ...each,
      notes: rewordAll(each.notes),
      notices: rewordNotices(each.notices),
    })),
    loses: rewordAll(plan.loses),
    losses: rewordNotices(plan.losses),
    after: rewordAll(plan.after),
    advice: rewordNotices(plan.advice),
  };
}

function toReleasedForm({ advice: _, losses: _losses, ...plan }: RestorePlan, after = RELEASED.after.canton) {
  // A network's plan has none.
  const components = plan.components?.map(({ notices: _notices, ...component }) => component);
  return { ...plan, components, foreseen: [], after };
}

describe('the sentences of a plan', () => {
  test('can all be reworded, and the recovery takes the same steps', async () => {
    await using world = await WORLDS.RDS();

    const original = await buildEdited(world, addFacts);

    expect(original.steps.join('\n')).toMatch(/late-writes.*detach-bank.*attach-bank/s);
    expect(await buildEdited(world, (plan) => reword(addFacts(plan)))).toEqual(original);
  });

  test('decide nothing without their fields', async () => {
    await using world = await WORLDS.RDS();

    const { steps } = await buildEdited(world, addSentences);

    expect(steps.join('\n')).not.toMatch(/late-writes|detach-bank|attach-bank/);
  });
});

describe('a plan of 0.12.0', () => {
  test('takes the steps that its sentences stood for', async () => {
    await using world = await WORLDS.RDS();

    const converted = await buildEdited(world, (plan) => toReleasedForm(addSentences(plan)));

    expect(converted).toEqual(await buildEdited(world, addFacts));
  });

  test('gets its facts as fields, and keeps its digest, also when it is written again', async () => {
    await using world = await WORLDS.RDS();

    const { plan, digest, written } = await loadEdited(world, (each) =>
      toReleasedForm(addSentences(each), RELEASED.after.splice),
    );
    const copy = await loadPlan(world.ctx, await writePlans(world.ctx, [plan], 'copy-', 'plan.json'));

    const codes = ['AFTER_UPGRADE', 'RETIRE_OLD_NODE', 'HOLD_APPS', 'ONBOARD_USERS', 'RESTART_APPS', 'SEND_TEST'];
    expect(plan).toMatchObject({
      isToLogEnd: true,
      components: [
        { peerHelp: 'seen', changesVersion: true, tasks: [{ when: 'swap' }, { when: 'start' }, { when: 'end' }] },
      ],
      advice: codes.map((code) => ({ code })),
    });
    const [{ notes, notices = [] }] = Object(plan).components as [RestorePlan['components'][number]];
    expect(notices.map(({ message }) => message)).toEqual(notes);
    expect(notices.map(({ code }) => code)).toEqual(
      expect.arrayContaining(['LOG_END', 'PEER_HELP', 'VERSION_CHANGE', 'TIE_TASK']),
    );
    expect(computePlanDigest(plan)).toBe(sha256(toCanonicalBytes(written)));
    expect([digest, copy.digest]).toEqual(Array(2).fill(sha256(toCanonicalBytes([written]))));
  });

  test('gains no fact from a field that its digest does not cover', async () => {
    await using world = await WORLDS.dump();

    const { plan } = await loadEdited(world, (each) => ({
      ...each,
      isConverted: true,
      components: each.components.map((part) => ({ ...part, peerHelp: 'confirmed' })),
    }));

    expect(plan).not.toHaveProperty('components.0.peerHelp');
  });
});

describe('what a release before 0.12.0 has left', () => {
  const UPGRADE_STEP = expect.stringMatching(/Ledgerhold 0\.12\.0.*--abandon/);
  const immediate = { parts: ['bank/participant'], at: 0, recovery: { repo: 1, backup: 'F', stop: 'immediate' } };

  test.each([
    ['id', 'dump', { id: undefined }],
    ['foreseen', 'dump', { foreseen: undefined }],
    ['changes', 'dump', { changes: undefined }],
    ['outside', 'network', { outside: undefined }],
    ['recoveries', 'network', { servers: { restore: [], archive: [], backup: [] } }],
    ['timeline', 'network', { recoveries: [immediate] }],
    ['start', 'dump', { format: 'ledgerhold/chain-restore-plan/1', survivors: [], conflicts: [] }],
    ['waits', 'dump', { format: 'ledgerhold/failover-plan/1', outside: [] }],
  ] as const)('a plan without `%s` is refused with the upgrade step', async (field, kind, changes) => {
    await using world = await WORLDS[kind]();

    await expect(loadEdited(world, (plan) => ({ ...toReleasedForm(plan), ...changes }))).rejects.toMatchObject({
      name: 'PlanUnreadable',
      message: expect.stringContaining(`has no \`${field}\``),
      remedy: UPGRADE_STEP,
    });
  });

  test('an open recovery whose plan is refused can be given up', async () => {
    await using world = await WORLDS['dump without a deployment']();
    const { record } = await world.run();
    const plan = toReleasedForm(JSON.parse(readFileSync(record.file, 'utf8')));
    writeFileSync(record.file, JSON.stringify({ ...plan, changes: undefined }));

    await expect(world.run()).rejects.toMatchObject({ name: 'PlanUnreadable', remedy: UPGRADE_STEP });

    expect(await world.commands.abandon()).toMatchObject({ state: 'abandoned' });
  });

  test('an open recovery is refused with the upgrade step, changes nothing more, and can be given up', async () => {
    await using world = await WORLDS['dump without a deployment']();
    await world.run();
    for (const entry of await listLastRuns(world.ctx)) {
      const journal = openJournal(world.ctx, entry);
      openNotes(journal.record).delete(ALL_STEPS);
      await journal.save({ state: 'stopped' });
    }
    const acts = [...world.acts];

    await expect(world.run()).rejects.toMatchObject({ name: 'UsageError', remedy: UPGRADE_STEP });

    expect(world.acts).toEqual(acts);
    expect(await world.commands.abandon()).toMatchObject({ state: 'abandoned' });
  });
});
