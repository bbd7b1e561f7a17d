import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { Instant, NetworkName, NodeName, Sha256 } from '#core/names.ts';
import type { FailoverPlan } from '#core/replication/failover-plan.ts';
import { Run } from '#core/sets/run.ts';
import type { RestorePlanRequest } from '#features/restore/contracts/request.ts';
import { planFailover } from '#features/restore/failover/failover.ts';
import { assertNoUnchosenFall, toStateAtPoints } from '#features/restore/plan/falls.ts';
import { RestorePlanJson, toRestorePlanJson } from '#features/restore/plan/json.ts';
import { planRestore } from '#features/restore/plan/plan.ts';
import { RestoreCheckJson, toRestoreCheckJson } from '#features/restore/run/check-json.ts';
import { type CheckablePlan, readPlanFile } from '#features/restore/shared/plan-file.ts';
import { checkRestoredNetwork } from '#features/restore/steps/check-restore.ts';
import type { VaultContext } from '#features/shared/context.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { canton } from '#protocols/canton/canton.ts';
import { createTestVaultContext, loadTestContext } from '#test/support/context.ts';
import { assertMatchesSchema } from '#test/support/json-result.ts';
import { writeFakeBackrest } from '#test/support/postgres/fake-backrest.ts';
import { buildReading, generateKeys, runToyBackup } from '#test/support/sets/toy-sets.ts';
import { appendRestoreEntry } from '#vault/records/restores.ts';
import { acceptOpenRollbacks } from '#vault/sets/rollbacks.ts';

const SLOTS = ['2026-11-01T00:00:00Z', '2026-11-01T04:00:00Z'];
const NOW = '2026-11-02T00:00:00Z';
const ROLES = ['app', 'participant'];
const keys = generateKeys();

let cwd = '';
const createOptions = () => ({ cwd, env: {}, clock: { now: () => new Date(NOW) } });
const loadContext = () => loadTestContext(createOptions());

async function plan(ctx: VaultContext, request: RestorePlanRequest) {
  const result = await planRestore(ctx, request);
  assertMatchesSchema(RestorePlanJson, toRestorePlanJson(result));
  return result;
}

/** Puts these databases on a server whose log reaches until after every backup. */
async function loadContextWithArchive(roles: readonly string[]) {
  const file = join(cwd, 'ledgerhold.yaml');
  let config = await readFile(file, 'utf8');
  for (const role of roles)
    config = config.replace(`/${role}?host=${cwd}"`, (url) => `${url}, pgbackrest: { stanza: main, data: /srv/main }`);
  await writeFile(file, config);
  await writeFakeBackrest(join(cwd, 'bin'), {
    backups: [{ segment: '1:1', stop: Date.parse('2026-11-01T00:00:00Z') }],
    segments: { '1:1': [], '1:2': [Date.parse('2026-11-01T14:00:00Z')] },
  });
  return loadTestContext({ ...createOptions(), env: { PATH: `${join(cwd, 'bin')}:/usr/bin:/bin` } });
}

// One node with two sets. Its databases are unreachable.
beforeEach(async () => {
  cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-plan-'));
  await writeFile(join(cwd, 'signing-key.pem'), keys.privateKey, { mode: 0o600 });
  const databases = ROLES.map(
    (role) => `${role}: { postgres: { url: "postgres://canton@localhost/${role}?host=${cwd}" } }`,
  );
  await writeFile(
    join(cwd, 'ledgerhold.yaml'),
    `network: toy-net
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./signing-key.pem }
nodes:
  - { name: bank, protocol: canton, components: { ${databases.join(', ')} } }
`,
  );
  const components = Run.shape.components.parse(ROLES.map((role) => ({ component: role, role })));
  for (const [index, slot] of SLOTS.entries()) {
    await runToyBackup(
      { vault: createFolderVault(join(cwd, 'vault')), keys, protocol: canton, now: () => new Date(slot) },
      slot,
      { node: NodeName.parse('bank'), protocol: 'canton', components },
      {
        app: buildReading('app', 'ingested-offset', 10 * index + 5),
        participant: buildReading('participant', 'ledger-end', 10 * index + 7),
      },
    );
  }
});
afterEach(() => rm(cwd, { recursive: true }));

describe('planRestore', () => {
  test('planning a restore defaults to the only node and its newest backup, and can write a runbook', async () => {
    expect(await plan(await loadContext(), { runbook: true })).toMatchObject({
      kind: 'node',
      plan: { set: 'bank/2' },
      file: 'restore-bank-2.json',
      runbook: 'restore-bank-2.md',
      apply: 'ledgerhold restore apply restore-bank-2.json --fenced',
    });
    expect(await readFile(join(cwd, 'restore-bank-2.md'), 'utf8')).toContain('restore-bank-2.json --fenced --undo');
  });

  test('planning the restore of a network writes the plans and a runbook into a new folder', async () => {
    const request = { lost: ['bank'], out: 'plans' };
    expect(await plan(await loadContext(), request)).toMatchObject({
      kind: 'network',
      status: 'planned',
      folder: 'plans',
      plan: { restores: [{ set: 'bank/2' }], check: 'ledgerhold restore check plans/network.json' },
    });
    expect((await readdir(join(cwd, 'plans'))).toSorted()).toEqual(['bank-2.json', 'network.json', 'runbook.md']);
    await expect(plan(await loadContext(), request)).rejects.toThrow('the folder plans exists');
  });

  test('planning a restore writes no file if no backup is usable', async () => {
    const ctx = await loadTestContext({ ...createOptions(), clock: { now: () => new Date('2030-01-01T00:00:00Z') } });
    expect(await plan(ctx, { lost: ['bank'], out: 'plans' })).toMatchObject({ status: 'repair-needed', folder: null });
    expect(await readdir(cwd)).not.toContain('plans');
  });

  test('a lost node’s restore can be planned without a config, from the vault and its public key', async () => {
    const ctx = createTestVaultContext(createOptions(), { vault: 'vault', publicKey: [keys.publicKey] });
    expect(await plan(ctx, { lost: ['bank'] })).toMatchObject({
      kind: 'nodes',
      status: 'planned',
      plans: [{ plan: { set: 'bank/2' } }],
      conflicts: [],
    });
  });

  test('a restore from archived logs is planned without a backup and without a key', async () => {
    const ctx = await loadContextWithArchive(ROLES);
    await rm(join(cwd, 'signing-key.pem'));
    await rm(join(cwd, 'vault'), { recursive: true });

    const back = { lost: true, choice: { kind: 'time' }, rejected: [] };
    expect(await plan(ctx, { node: 'bank', at: 'latest' })).toMatchObject({
      kind: 'servers',
      status: 'planned',
      plan: { parts: [back, back], restores: [], recoveries: [{ parts: ['bank/participant', 'bank/app'] }] },
    });
  });

  test.each([
    [{ lost: ['bank'], set: '1' }, '--set cannot be used with --lost'],
    [{ at: 'latest', to: NOW }, '--to cannot be used with --at'],
    [{ node: 'bank', set: 'shop/1' }, 'shop/1 is a backup of shop, not of bank'],
  ])('planning a restore is refused with the invalid options %j', async (request, message) => {
    await expect(plan(await loadContext(), request)).rejects.toThrow(message);
  });

  test('a plan folder inside a missing folder is refused with the advice to create that folder', async () => {
    await expect(plan(await loadContext(), { lost: ['bank'], out: 'missing/plans' })).rejects.toMatchObject({
      remedy: expect.stringMatching(/^Create the folder above it/),
    });
  });
});

describe('checkRestore', () => {
  test('`restore check` is inconclusive if the restored nodes’ databases are unreachable', async () => {
    const ctx = await loadContext();
    await plan(ctx, { lost: ['bank'], out: 'plans' });
    const file = 'plans/network.json';
    const result = await checkRestoredNetwork(ctx, {
      plan: (await readPlanFile(ctx, file)) as CheckablePlan,
      file,
    });
    expect(result).toMatchObject({
      status: 'not-compared',
      comparison: { open: [expect.stringMatching(/^bank\/app: /), expect.stringMatching(/^bank\/participant: /)] },
    });
    assertMatchesSchema(RestoreCheckJson, toRestoreCheckJson(result));
  });

  test('the check after a failover is inconclusive if the config does not name the new primary database', async () => {
    const to = 'postgres://standby.invalid:5432/app';
    const failover: FailoverPlan = {
      format: 'ledgerhold/failover-plan/1',
      createdAt: Instant.parse(NOW),
      network: 'toy-net',
      moves: [
        {
          id: 'bank/app',
          from: 'old',
          to,
          gone: { kind: 'stopped' },
          reading: buildReading('app', 'ingested-offset', 5),
        },
      ],
      promote: [],
      start: [],
      after: ['add the newest users again'],
    };
    const result = await checkRestoredNetwork(await loadContext(), { plan: failover, file: 'failover.json' });
    expect(result).toMatchObject({ status: 'not-compared', failover: { ahead: [], after: failover.after } });
    expect(result.comparison.open).toContain(`bank/app: the config does not have its new address, ${to}`);
    assertMatchesSchema(RestoreCheckJson, toRestoreCheckJson(result));
  });
});

test('planning a failover is refused if the config has no standby databases', async () => {
  const ctx = await loadContext();
  await expect(planFailover(ctx, {})).rejects.toThrow('the config names no standby');
  await expect(planFailover(ctx, { lost: ['bank/app'] })).rejects.toThrow('the config has no standby for bank/app');
});

describe('after a node has gone back', () => {
  const REFUSED = { name: 'FallNotAccepted' };
  const openVault = () => createFolderVault(join(cwd, 'vault'));

  const backUp = (slot: string, ledgerEnd: number) =>
    runToyBackup(
      { vault: openVault(), keys, protocol: canton, now: () => new Date(slot) },
      slot,
      {
        node: NodeName.parse('bank'),
        protocol: 'canton',
        components: Run.shape.components.parse(ROLES.map((role) => ({ component: role, role }))),
      },
      {
        app: buildReading('app', 'ingested-offset', 15),
        participant: buildReading('participant', 'ledger-end', ledgerEnd),
      },
    );

  const record = (act: 'restored' | 'undone', set: string, at: string) =>
    appendRestoreEntry(openVault(), keys.signer, {
      network: NetworkName.parse('toy-net'),
      node: NodeName.parse('bank'),
      plan: Sha256.parse('0'.repeat(64)),
      at: Instant.parse(at),
      user: 'ann',
      by: 'ann',
      act,
      set,
    });

  // The ledger end falls from 17, and then passes it again.
  beforeEach(async () => {
    await backUp('2026-11-01T08:00:00Z', 16);
    await backUp('2026-11-01T12:00:00Z', 30);
  });

  test('a plan names both backups with their losses, and leaves the choice to the operator', async () => {
    await expect(plan(await loadContext(), {})).rejects.toMatchObject({
      ...REFUSED,
      message: expect.stringMatching(
        /fell from 17 to 16.*bank\/2 loses the changes after 2026-11-01T04:00:00Z.*bank\/4 loses what only bank\/2 has/,
      ),
      remedy: expect.stringMatching(/`--set bank\/2`.*`--set bank\/4`.*accept-rollback/),
    });
  });

  test('a chosen state that continues from the fall lists that among its losses', async () => {
    const readLosses = async (set: string) => Object(await plan(await loadContext(), { set })).plan.loses.join();
    expect(await readLosses('bank/4')).toContain('what only bank/2 has');
    expect(await readLosses('bank/2')).not.toContain('what only bank/2 has');
  });

  test('so does a chosen time in an archived log, whose end is no choice', async () => {
    const ctx = await loadContextWithArchive(ROLES);

    await expect(plan(ctx, { node: 'bank', at: 'latest' })).rejects.toMatchObject(REFUSED);
    const chosen = await plan(ctx, { node: 'bank', at: '2026-11-01T13:00:00Z' });
    expect(Object(chosen).plan.loses.join()).toContain('what only bank/2 has');
  });

  test('the end of an archived log is no choice either if another database comes from a backup', async () => {
    const ctx = await loadContextWithArchive(['participant']);

    await expect(plan(ctx, { lost: ['bank'], at: 'latest' })).rejects.toMatchObject(REFUSED);
    expect(await plan(ctx, { lost: ['bank'], at: '2026-11-01T13:00:00Z' })).toMatchObject({
      kind: 'network',
      plan: { parts: [{ choice: { kind: 'set' } }, { choice: { kind: 'time' } }] },
    });
  });

  test('each time that the refusal of a network’s plan offers chooses the backup that it names', async () => {
    const refusal = await plan(await loadContext(), { lost: ['bank'] }).catch((error: unknown) => error);
    const offers = [...String(Object(refusal).remedy).matchAll(/`--to (\S+)` for (bank\/\d)/g)];
    expect(offers.map(([, , set]) => set)).toEqual(['bank/2', 'bank/4']);

    for (const [index, [, to = '', set]] of offers.entries()) {
      const request = { lost: ['bank'], to, out: `plans-${index}` };
      expect(await plan(await loadContext(), request)).toMatchObject({ plan: { restores: [{ set }] } });
    }
  });

  test('the newest backup is taken once the fall is accepted', async () => {
    await acceptOpenRollbacks({ vault: openVault(), clock: createOptions().clock }, 'bank', 'ann');
    expect(await plan(await loadContext(), {})).toMatchObject({ plan: { set: 'bank/4' } });
  });

  test('a backup after a recovery from before the fall needs no choice', async () => {
    await record('restored', 'bank/2', '2026-11-01T13:00:00Z');
    await expect(plan(await loadContext(), {})).rejects.toMatchObject(REFUSED);

    await backUp('2026-11-01T16:00:00Z', 40);
    expect(await plan(await loadContext(), {})).toMatchObject({ plan: { set: 'bank/5' } });
  });

  test.each([
    ['has restored the fallen state', 'bank/3', false],
    ['was undone', 'bank/2', true],
  ])('a recovery that %s does not end the fall', async (_, set, isUndone) => {
    await record('restored', set, '2026-11-01T13:00:00Z');
    if (isUndone) await record('undone', set, '2026-11-01T14:00:00Z');
    await backUp('2026-11-01T16:00:00Z', 40);
    await expect(plan(await loadContext(), {})).rejects.toMatchObject(REFUSED);
  });

  test('the end of a log is no choice, but a time is, and so is a log that ends before the fall', async () => {
    const assertAt = (at: string, point: string) => {
      const state = toStateAtPoints('bank', new Map([['participant', { at: Date.parse(point) }]]));
      return assertNoUnchosenFall(openVault(), { at }, state);
    };
    await expect(assertAt('latest', NOW)).rejects.toMatchObject({ remedy: expect.stringContaining(`--at ${NOW}`) });
    await expect(assertAt(NOW, NOW)).resolves.toBeUndefined();
    await expect(assertAt('latest', '2026-11-01T03:00:00Z')).resolves.toBeUndefined();
  });
});
