import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { createAdviceRenderer } from '#cli/render/advice.ts';
import { formatResumedBackups } from '#cli/render/restore/resume.ts';
import { NodeName } from '#core/names.ts';
import { WHOLE_NODE } from '#core/restore/backup-guard.ts';
import type { RestoreEntry } from '#core/restore/restore-log.ts';
import type { Vault } from '#core/vault.ts';
import { appendSignedBackupGuardEntry } from '#features/restore/records/entries.ts';
import { unblockBackupsIfRestoreComplete } from '#features/restore/records/markers.ts';
import { unblockBackupsAfterRestore } from '#features/restore/run/resume.ts';
import { buildBackupSteps } from '#features/restore/steps/backups.ts';
import type { Context } from '#features/shared/context.ts';
import { openWritableVault } from '#features/shared/vaults.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { addAdoptionMark } from '#vault/sets/adoptions.ts';
import { buildBackupGuardFromRestoreLog } from '#vault/sets/backup-guard.ts';
import { loadTestContext } from '../../support/context.ts';

const node = NodeName.parse('bank');
let cwd: string;
let ctx: Context;
let vault: Vault;

beforeEach(async () => {
  cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-adoption-'));
  await generateSigningKeyFile(join(cwd, 'signing-key.pem'));
  await writeFile(
    join(cwd, 'ledgerhold.yaml'),
    `network: acme
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./signing-key.pem }
nodes:
  - { name: bank, protocol: canton-users, ledgerApi: 'http://127.0.0.1:1' }
`,
  );
  ctx = await loadTestContext({ cwd, env: { PATH: cwd } });
  vault = await openWritableVault(ctx.config.vault, ctx);
});
afterEach(() => rm(cwd, { recursive: true }));

async function lose(...parts: string[]): Promise<void> {
  for (const part of parts) await addAdoptionMark(vault, node, { part, state: 'lost', asOf: 1 }, 'tester');
}

function append(act: RestoreEntry['act']): Promise<void> {
  const databases = [{ component: 'app', database: 'app', keptAs: null }];
  const entry = { node, act, plan: sha256(new Uint8Array(1)), databases };
  return appendSignedBackupGuardEntry({ ctx, vault }, entry);
}
const isPaused = async () => (await buildBackupGuardFromRestoreLog(vault, node)).unfinished !== undefined;

test('after a take-over, giving a restore up keeps backups paused, until `restore resume` has --has-data', async () => {
  await lose('app');
  await append('begun');
  const first = await unblockBackupsAfterRestore(ctx, {});
  expect(formatResumedBackups(first, createAdviceRenderer()).join()).toContain('its databases may be empty');
  expect(await isPaused()).toBe(true);
  expect(await unblockBackupsAfterRestore(ctx, {})).toMatchObject({ status: 'STILL_REFUSED', ended: null });
  expect(await isPaused()).toBe(true);
  expect(await unblockBackupsAfterRestore(ctx, { hasData: true })).toMatchObject({ status: 'RESUMED' });
  expect(await isPaused()).toBe(false);
});

test('after a take-over, undoing the restore pauses backups again', async () => {
  await lose('app');
  await append('restored');
  expect(await isPaused()).toBe(false);
  await append('undone');
  expect(await isPaused()).toBe(true);
  await append('restored');
  expect(await isPaused()).toBe(false);
});

test('after a take-over, `restore check` does not end the pause of a node that was not restored', async () => {
  await lose(WHOLE_NODE);
  const parts = [{ node, component: 'users', choice: { kind: 'set' } }];
  const plan = { network: 'acme', vault: vault.url, createdAt: '2100-01-01T00:00:00Z', parts };
  await unblockBackupsIfRestoreComplete(ctx, plan as never, { forks: [], open: [] });
  expect(await isPaused()).toBe(true);
});

async function finishRecovery(plan: object): Promise<void> {
  await append('begun');
  const format = 'parts' in plan ? 'ledgerhold/network-restore-plan/1' : 'ledgerhold/restore-plan/1';
  const { resume } = await buildBackupSteps({ ctx } as never, { format, ...plan } as never, [node]);
  const action = resume[0]?.action;
  if (typeof action === 'function') await action({ ctx } as never);
}

test('after a take-over, the recovery of a node without a database ends the pause', async () => {
  await lose(WHOLE_NODE);
  await finishRecovery({ components: [{ component: 'users' }] });
  expect(await isPaused()).toBe(false);
});

test('after a take-over, the pause lasts until each database is restored', async () => {
  await lose('app', 'participant');
  await append('restored');
  await finishRecovery({ components: [{ component: 'app' }] });
  await finishRecovery({ parts: [{ node, component: 'participant', choice: { kind: 'stay' } }] });
  expect((await buildBackupGuardFromRestoreLog(vault, node)).unfinished?.lost).toEqual(['participant']);
  await finishRecovery({ parts: [{ node, component: 'participant', choice: { kind: 'time' } }] });
  expect(await isPaused()).toBe(false);
});
