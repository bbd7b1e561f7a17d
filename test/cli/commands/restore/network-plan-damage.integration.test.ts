import { chmod, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { NodeName } from '#core/names.ts';
import { NetworkPlan } from '#core/restore/network-plan.ts';
import { CopyDrillRecord } from '#core/sets/drill.ts';
import { Run } from '#core/sets/run.ts';
import { type Vault, VaultUnavailable } from '#core/vault.ts';
import { chooseRecovery } from '#features/restore/plan/choose.ts';
import { surveyNetwork } from '#features/restore/plan/network/survey.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { canton } from '#protocols/canton/canton.ts';
import { getProtocol } from '#protocols/registry.ts';
import { runCli } from '#test/support/cli/cli.ts';
import { loadTestContext } from '#test/support/context.ts';
import { buildReading, generateKeys, runToyBackup } from '#test/support/sets/toy-sets.ts';
import { recordCopyDrill } from '#vault/copies/copy-drills.ts';

const SLOTS = ['2026-11-01T00:00:00Z', '2026-11-01T04:00:00Z', '2026-11-01T08:00:00Z'];
const ROLES = ['app', 'participant'];

describe('restore plan --lost reads the bytes of what it chooses', () => {
  let folder = '';
  const changeByte = async (set: number, component: string): Promise<void> => {
    const file = join(folder, 'vault/sets/bank/runs', SLOTS[set - 1] ?? '', '1', `${component}.bin`);
    const bytes = await readFile(file);
    bytes[0] = (bytes[0] ?? 0) ^ 1;
    await chmod(file, 0o600);
    await writeFile(file, bytes);
  };
  const plan = async (...args: string[]) => {
    const lost = ['restore', 'plan', '--lost', 'bank', '--public-key', 'own.pem', '--json', ...args];
    const { exit, stderr, json } = await runCli(lost, { cwd: folder, now: () => new Date('2026-11-02T00:00:00Z') });
    const parts = NetworkPlan.parse(json()['plan']).parts.map(({ choice, rejected }) => ({
      chosen: choice.kind === 'set' ? choice.set : choice.kind,
      rejected: rejected.map(({ why }) => why),
    }));
    return { exit, stderr, parts };
  };
  const damaged = expect.stringMatching(/^damaged: the bytes of sets\/bank\/.* have changed/);

  // Some tests damage it.
  beforeEach(async () => {
    folder = await mkdtemp(join(tmpdir(), 'ledgerhold-whole-'));
    const keys = generateKeys();
    await writeFile(join(folder, 'own.pem'), keys.publicKey);
    await writeFile(join(folder, 'signing-key.pem'), keys.privateKey, { mode: 0o600 });
    const own = (name: string) => `${name}: { postgres: { url: "postgres://canton@localhost/${name}?host=/nowhere" } }`;
    await writeFile(
      join(folder, 'ledgerhold.yaml'),
      `network: toy-net\nvault: { folder: ./vault }\nencryption: none\nsigning: { keyFile: ./signing-key.pem }
nodes:\n  - { name: bank, protocol: canton, components: { ${ROLES.map(own).join(', ')} } }\n`,
    );
    const components = Run.shape.components.parse(ROLES.map((role) => ({ component: role, role })));
    for (const [index, slot] of SLOTS.entries()) {
      const readings = {
        app: buildReading('app', 'ingested-offset', 10 * index + 5),
        participant: buildReading('participant', 'ledger-end', 10 * index + 7),
      };
      const fixture = {
        vault: createFolderVault(join(folder, 'vault')),
        keys,
        protocol: canton,
        now: () => new Date(slot),
      };
      await runToyBackup(fixture, slot, { node: NodeName.parse('bank'), protocol: 'canton', components }, readings);
    }
  });
  afterEach(() => rm(folder, { recursive: true }));

  test.each([
    ['a node', ['--full']],
    ['a network', ['--lost', 'bank']],
  ])('the plan for %s counts the newer backups that it passes over among its losses', async (_, args) => {
    for (const set of [2, 3]) await changeByte(set, 'participant');
    const now = () => new Date('2026-11-02T00:00:00Z');
    const { json } = await runCli(['restore', 'plan', '--json', ...args], { cwd: folder, now });
    expect(json()['plan']).toMatchObject({
      loses: expect.arrayContaining([expect.stringContaining('it passes over bank/3, bank/2 (bank/3: damaged')]),
    });
  });

  test('a plan names a failed test that nobody has signed, and does not take an older backup for it', async () => {
    const at = '2026-11-01T09:00:00.000Z';
    const about = { format: 'ledgerhold/drill/1', network: 'toy-net', node: 'bank', manifest: 'a'.repeat(64) };
    const result = { set: 'bank/3', outcome: 'failed', startedAt: at, endedAt: at, steps: [], rtoMilliseconds: 1 };
    await recordCopyDrill(createFolderVault(join(folder, 'vault')), CopyDrillRecord.parse({ ...about, ...result }));
    const { stderr, parts } = await plan();
    expect(stderr).toContain('bank/3: its restore test in this account has failed');
    expect(parts.map(({ chosen }) => chosen)).toEqual(['bank/3', 'bank/3']);
  });

  test('a plan names the database that the backup lacks', async () => {
    const config = await readFile(join(folder, 'ledgerhold.yaml'), 'utf8');
    const mediator = 'mediator: { postgres: { url: "postgres://canton@localhost/mediator?host=/nowhere" } }';
    await writeFile(join(folder, 'ledgerhold.yaml'), config.replace('components: {', `components: { ${mediator},`));
    const { exit, stderr, json } = await runCli(['restore', 'plan', '--json'], {
      cwd: folder,
      now: () => new Date('2026-11-02T00:00:00Z'),
    });
    expect(exit).toBe(0);
    expect(stderr).toContain('bank/3: it has no mediator, so that is not restored');
    expect(JSON.stringify(json()['plan'])).toContain('all of mediator, which the backup does not have');
  });

  test('`restore plan --lost` falls back to an older backup if the newest is unreadable', async () => {
    const ctx = await loadTestContext({ cwd: folder, env: {}, clock: { now: () => new Date('2026-11-02T00:00:00Z') } });
    const vault = createFolderVault(join(folder, 'vault'));
    const publicKeys = [await readFile(join(folder, 'own.pem'), 'utf8')];
    const options = { publicKeys, lookupProtocol: getProtocol, accept: [], now: ctx.clock.now() };
    const chosen = async (isUnreadable: (key: string) => boolean) => {
      const read: Vault['read'] = async function* (key, range) {
        if (isUnreadable(key)) throw new VaultUnavailable(`${key} is archived`, 'Bring it back.');
        yield* vault.read(key, range);
      };
      const survey = await surveyNetwork(ctx, { lost: ['bank'] }, { ...options, vault: { ...vault, read } });
      return (await chooseRecovery(survey)).decisions;
    };
    expect(await chosen((key) => key.endsWith('T08:00:00Z/1/participant.bin'))).toMatchObject([
      { choice: { set: 'bank/2' } },
      { choice: { set: 'bank/2' }, rejected: [{ why: expect.stringMatching(/^cannot be read: .* is archived$/) }] },
    ]);
    let reads = 0;
    const once = (key: string) => key.endsWith('T08:00:00Z/1/participant.bin') && reads++ === 0;
    expect(await chosen(once)).toMatchObject([{ choice: { set: 'bank/3' } }, { choice: { set: 'bank/3' } }]);
    await expect(chosen(() => true)).rejects.toThrow(VaultUnavailable);
  });

  test('restore plan --lost replaces damaged backups with the newest intact one for each database', async () => {
    expect(await plan('--out', 'good')).toMatchObject({ exit: 0, parts: [{ chosen: 'bank/3' }, { chosen: 'bank/3' }] });
    const again = ['restore', 'plan', '--lost', 'bank', '--public-key', 'own.pem', '--out', 'good'];
    const refused = await runCli(again, { cwd: folder, now: () => new Date('2026-11-02T00:00:00Z') });
    expect(refused).toMatchObject({ exit: 2, stderr: expect.stringMatching(/^UsageError: the folder good exists/) });
    await changeByte(3, 'participant');
    const behind = await plan('--out', 'one');
    expect(behind).toMatchObject({ exit: 0, parts: [{ chosen: 'bank/2' }, { chosen: 'bank/2', rejected: [damaged] }] });
    expect(behind.stderr).toContain('reading every byte of bank/participant in bank/3');
    await changeByte(2, 'app');
    expect(await plan('--out', 'two', '--full')).toMatchObject({
      exit: 0,
      parts: [{ chosen: 'bank/1', rejected: [expect.any(String), damaged] }, { chosen: 'bank/2' }],
    });
    await changeByte(2, 'participant');
    await changeByte(1, 'participant');
    const none = await plan('--out', 'none');
    expect(none).toMatchObject({ exit: 5, parts: [{}, { chosen: 'repair', rejected: [damaged, damaged, damaged] }] });
  });
});
