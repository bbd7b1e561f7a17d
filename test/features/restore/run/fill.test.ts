import { cpSync, existsSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { beforeEach, describe, expect, test } from '@jest/globals';
import { NodeName } from '#core/names.ts';
import type { Vault } from '#core/vault.ts';
import { backUpNode } from '#features/backup/back-up-node.ts';
import { pruneBackups } from '#features/prune/prune.ts';
import { acceptVaultLoss } from '#features/restore/apply/accept-loss.ts';
import { catchUpVault } from '#features/restore/apply/catch-up.ts';
import { appendSignedBackupGuardEntry } from '#features/restore/records/entries.ts';
import {
  findOpenFill,
  openFillJournal,
  readThroughCopy,
  readThroughOpenFill,
} from '#features/restore/records/fills.ts';
import { createSlowFillWarning, fillFirstVault } from '#features/restore/run/fill.ts';
import { chooseRecoveryVault } from '#features/restore/run/vaults.ts';
import { continueOpenFill } from '#features/serve/jobs/fill.ts';
import { askForScheduler } from '#features/setup/scheduler-advice.ts';
import type { Context, ProgressEvent } from '#features/shared/context.ts';
import { openHeartbeat } from '#features/shared/schedules/schedules.ts';
import { createCopyProgress } from '#features/shared/transfer/copy-progress.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { VersionedVault } from '#test/fakes/versioned-vault.ts';
import { buildToyRun, createToySteps, toyProtocol } from '#test/support/sets/toy-sets.ts';
import { SET_NODE, useStatusFolder } from '#test/support/status-folder.ts';
import { forwardVault } from '#vault/access/forward.ts';
import { listKeys } from '#vault/access/listing.ts';
import { viewAsFilled } from '#vault/catch-up/filled-view.ts';
import { planCatchUp } from '#vault/catch-up/plan.ts';
import { getLightningKey } from '#vault/layout/layout.ts';
import { findNewestSetSeq } from '#vault/logs/manifests.ts';
import { readRestoreLog } from '#vault/sets/backup-guard.ts';

const folder = useStatusFolder();
const from = ['copy'];
const LARGE_FILE = 'sets/toy-1/runs/large/1/ledger.large';
let ctx: Context;
let copy: Vault;
let events: ProgressEvent[];

beforeEach(async () => {
  await folder.sealSet('first');
  renameSync(folder.resolve('vault'), folder.resolve('copy'));
  copy = createFolderVault(folder.resolve('copy'));
  events = [];
  ctx = await folder.load([SET_NODE], { events, more: 'retention: { keepLast: 1 }' });
});

const countBackups = (vault: Vault = folder.openVault()) => findNewestSetSeq(vault, 'toy-1');
const continueInServe = () => continueOpenFill({ ...ctx, vault: folder.openVault() }, ctx.signal);

/** Adds a backup whose files are too large to stay in memory. */
async function addLargeBackup(): Promise<void> {
  const steps = createToySteps({ vault: copy, keys: folder.keys }, buildToyRun('large'));
  const small = steps.ports.captures;
  const body = Buffer.alloc(2 ** 20 + 1, 1);
  const plain = { size: body.length, sha256: sha256(body) };
  steps.ports.captures = {
    ...small,
    finish: async (...args) => {
      const captured = await small.finish(...args);
      const artifacts = captured.artifacts.map((each) => ({
        ...each,
        ...plain,
        plain,
        key: each.key.replace('.bin', '.large'),
      }));
      for (const { key } of artifacts) await copy.putOnce(key, body);
      return { ...captured, artifacts };
    },
  };

  await steps.claim();
  await steps.capture();
  await steps.seal();
}

describe('a recovery from a copy', () => {
  const choose = () => chooseRecoveryVault({ ...ctx, access: { vault: folder.resolve('copy') } }, {});

  test('sees the backups without copying them, and its records continue the copy’s log', async () => {
    const entry = { node: NodeName.parse('toy-1'), plan: sha256(Buffer.from('plan')) };
    await appendSignedBackupGuardEntry({ ctx, vault: copy }, { ...entry, act: 'begun' });
    const before = await listKeys(copy, '');
    const recovery = await choose();
    const vault = await recovery.ctx.openVault();

    await recovery.fill?.begin();
    await appendSignedBackupGuardEntry({ ctx, vault }, { ...entry, act: 'ended' });
    expect([await countBackups(vault), await countBackups()]).toEqual([1, 0]);
    expect(await countBackups(await (await readThroughOpenFill(ctx)).openVault())).toBe(1);

    await catchUpVault(ctx, {});
    expect(await readRestoreLog(folder.openVault(), 'toy-1')).toMatchObject([{ act: 'begun' }, { act: 'ended' }]);
    expect(existsSync(folder.resolve('vault/forks'))).toBe(false);
    expect(await listKeys(copy, '')).toEqual(before);
  });

  test('reads a backup that was deleted in a versioned bucket', async () => {
    await addLargeBackup();
    const bucket = new VersionedVault();
    for (const key of await listKeys(copy, '')) await bucket.putOnce(key, readFileSync(folder.resolve(`copy/${key}`)));
    await bucket.removeAll(/\/large\/|manifests\/00000002/);

    const vault = await (await readThroughCopy(ctx, bucket)).openVault();
    expect([await countBackups(bucket), await countBackups(vault)]).toEqual([1, 2]);
    expect(await vault.stat(LARGE_FILE)).toMatchObject({ size: 2 ** 20 + 1 });
  });

  test('takes a Lightning log before the node can continue it', async () => {
    await copy.putOnce(getLightningKey('alice', 1), Buffer.from('entry'));
    await choose();
    expect(await listKeys(folder.openVault(), 'lightning/')).toEqual([getLightningKey('alice', 1)]);
  });

  test('does not mix two histories of a node', async () => {
    await addLargeBackup();
    await folder.sealSet('other');
    const view = await viewAsFilled(folder.openVault(), copy);
    expect(await listKeys(view, 'sets/')).toEqual(await listKeys(folder.openVault(), 'sets/'));
  });
});

describe('an unfinished fill', () => {
  test('refuses backups and retention, until its loss is accepted', async () => {
    cpSync(folder.resolve('copy'), folder.resolve('vault'), { recursive: true });
    await openFillJournal(ctx, { from }).record('copying');
    await expect(backUpNode(ctx, { reason: 'manual' })).rejects.toMatchObject({ name: 'FillUnfinished' });
    expect(JSON.stringify(await pruneBackups(ctx, {}).catch(String))).toContain('FillUnfinished');

    expect(await acceptVaultLoss(ctx, {})).toMatchObject({ losses: [expect.stringContaining('unfinished fill')] });
    expect(await findOpenFill(ctx)).toBeUndefined();
  });

  test.each(['waiting', 'copying'] as const)(
    'that is %s is continued by `serve` once its process has ended, also after a mistyped --from',
    async (state) => {
      const journal = openFillJournal(ctx, { from });
      await journal.record(state);
      // Only Linux shows whether a process still runs.
      if (process.platform === 'linux') expect([await continueInServe(), await countBackups()]).toEqual([false, 0]);

      journal.release();
      await expect(catchUpVault(ctx, { from: ['typo'] })).rejects.toThrow('is not a vault');
      expect([await continueInServe(), await countBackups(), await findOpenFill(ctx)]).toEqual([true, 1, undefined]);
    },
  );

  test('names no copy unless its record is signed', async () => {
    await openFillJournal(ctx, { from }).record('copying');
    const [signature] = await listKeys(folder.openVault(), 'canary/fill/');
    rmSync(folder.resolve(`vault/${signature}`));
    expect(await findOpenFill(ctx)).toEqual(expect.objectContaining({ state: 'refused', request: {} }));
  });
});

describe('a large file', () => {
  beforeEach(addLargeBackup);

  test.each([
    ['is not read before its copy', [], false],
    ['is verified first if backups must give way to it', ['other'], true],
  ])('%s', async (_, own, isRead) => {
    for (const slot of own) await folder.sealSet(slot);
    const reads: string[] = [];
    const read: Vault['read'] = (key) => {
      reads.push(key);
      return copy.read(key);
    };

    await planCatchUp({
      vault: folder.openVault(),
      copy: { vault: { ...forwardVault(copy), read }, isMember: false },
      network: 'toy-net',
      chains: [],
      publicKeys: [folder.keys.publicKey],
      lookupProtocol: () => toyProtocol,
      signal: ctx.signal,
      readsOnce: true,
    });
    expect(reads.includes(LARGE_FILE)).toBe(isRead);
  });

  test('that has rotted is left out by the fill of a recovery, so that backups continue', async () => {
    writeFileSync(folder.resolve(`copy/${LARGE_FILE}`), Buffer.alloc(2 ** 20 + 1, 2));
    await openFillJournal(ctx, { from, isAutomatic: true }).record('waiting');

    expect(await fillFirstVault(ctx, 'copy')).toBeUndefined();
    expect(events).toContainEqual({ type: 'warning', message: expect.stringContaining(LARGE_FILE) });
    expect([await countBackups(), await findOpenFill(ctx)]).toEqual([2, undefined]);
  });

  test('that has rotted stops the fill before its manifest, until the damage is skipped', async () => {
    writeFileSync(folder.resolve(`copy/${LARGE_FILE}`), Buffer.alloc(2 ** 20 + 1, 2));
    const leftOut = [{ backup: 'toy-1/2', reason: 'damaged' }];
    for (const dryRun of [true, false])
      expect(await catchUpVault(ctx, { from, dryRun })).toMatchObject({
        errors: [{ name: 'CatchUpRefused' }],
        leftOut,
      });
    expect(await countBackups()).toBeLessThan(2);
    await expect(continueInServe()).rejects.toMatchObject({ name: 'FillUnfinished' });

    expect(await catchUpVault(ctx, { skipDamaged: true })).toMatchObject({ errors: [], leftOut });
    expect(existsSync(folder.resolve(`vault/${LARGE_FILE}`))).toBe(false);
    expect(await findOpenFill(ctx)).toBeUndefined();
  });
});

test.each([
  [1e9, ['progress', 'progress']],
  [1e12, ['progress', 'warning', 'progress']],
])('a fill of %d bytes shows the time left, and warns once if that exceeds the interval', (bytes, types) => {
  let now = 0;
  const progress = createCopyProgress(ctx, 'copied', { now: () => now, onEstimate: createSlowFillWarning(ctx) });
  progress.expect(bytes);
  for (now = 1000; now <= 12_000; now += 1000) progress.advance(1e7);

  expect(events.map(({ type }) => type)).toEqual(types);
  expect(events[0]?.message).toMatch(/^copied 20\S* MB of .*, 10\S* MB\/s, about .* left$/);
});

test('the unit of a new machine lets the service write to the folder of the restore tests', async () => {
  const result = { status: 'RECOVERED', recovery: { steps: [{ id: 'backup-toy-1' }], after: [] } } as never;
  ctx = await folder.load([SET_NODE], { more: 'restoreTests: { every: 7 days, dir: /mnt/scratch }' });
  await askForScheduler({ ...ctx, childEnv: {} }, result);

  expect(readFileSync(folder.resolve('ledgerhold.service'), 'utf8')).toMatch(/^ReadWritePaths=.* "-\/mnt\/scratch"$/m);
});

test('a recovery ends with the command and the unit of the scheduler, unless that runs', async () => {
  const result = { status: 'RECOVERED', recovery: { steps: [{ id: 'backup-toy-1' }], after: [] } } as never;
  const listAdvice = async () => (await askForScheduler({ ...ctx, childEnv: {} }, result)).recovery.after;
  expect(await listAdvice()).toEqual([expect.stringMatching(/serve.*systemctl enable --now .*ledgerhold\.service/)]);
  expect(readFileSync(folder.resolve('ledgerhold.service'), 'utf8')).toContain(folder.resolve('vault'));

  ctx = await folder.load([SET_NODE], { more: 'secondVault: { folder: ./second }' });
  expect(await listAdvice()).toEqual([expect.stringContaining(`${folder.resolve('second')} to ReadWritePaths`)]);

  await openHeartbeat(ctx).write({ at: ctx.clock.now().toISOString(), isService: true, nodes: ['toy-1'] });
  expect(await listAdvice()).toEqual([]);
});
