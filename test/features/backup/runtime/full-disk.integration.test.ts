import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import type { Vault } from '#core/vault.ts';
import { createLocalCaptures, type LocalCapture } from '#features/backup/capture/captures.ts';
import { createBackupRuntime } from '#features/backup/runtime/backup.ts';
import type { CheckContext } from '#features/checks/check.ts';
import { diskCheck } from '#features/checks/vault/vault.ts';
import { createVaultReads } from '#features/checks/vault-reads.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { buildToyRun, createToyCaptures, generateKeys, healthy, toyProtocol } from '#test/support/sets/toy-sets.ts';
import { describeWithMount, withSmallDisk } from '#test/support/small-disk.ts';
import { loadBuiltWorkflow } from '#test/support/workflows.ts';
import { getChunkKey } from '#vault/layout/layout.ts';
import { isKeyOfKind } from '#vault/layout/parse-key.ts';

const keys = generateKeys();
const now = () => new Date('2026-11-01T00:00:00Z');

let folder = '';
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'ledgerhold-full-'));
});
afterEach(() => rm(folder, { recursive: true }));

/** Backups may use 12 MiB of this disk. */
const withSharedDisk = (work: (vault: Vault, path: string) => Promise<void>) =>
  withSmallDisk(join(folder, 'disk'), '16m', async () => {
    const path = join(folder, 'disk/vault');
    await mkdir(join(folder, 'disk/postgres/base'), { recursive: true });
    await work(createFolderVault(path), path);
  });

/** Each component stores its small artifact, and then its share of `mebibytes` as a chunk. */
function backUp(vault: Vault, slot: string, mebibytes: number) {
  const run = buildToyRun(slot);
  const bytes = Math.floor((mebibytes * 2 ** 20) / run.components.length);
  const toy = createToyCaptures(vault, healthy, now);
  const createCapture = (component: string): LocalCapture => ({
    source: { kind: 'toy', at: `toy://${component}` },
    take: async (order) => {
      const captured = await toy.finish(await toy.start(order));
      await vault.writeOnce(getChunkKey(order, `${component}-000001.tar`), Readable.from([Buffer.alloc(bytes)]));
      return { ...captured, notes: { bytesAdded: String(bytes) } };
    },
  });

  const captures = createLocalCaptures(createCapture, () => {});
  const ports = { vault, clock: { now }, signer: keys.signer, isHolderGone: () => false, captures };
  const runtime = createBackupRuntime(loadBuiltWorkflow('backup'), { ...ports, lookupProtocol: () => toyProtocol });
  return runtime.backup(run, { executionId: slot });
}

const listData = async (vault: Vault): Promise<string[]> =>
  (await Array.fromAsync(vault.list(''), ({ key }) => key)).filter(
    (key) => isKeyOfKind(key, 'artifact') || isKeyOfKind(key, 'chunk'),
  );

describeWithMount('a vault on the disk of a node', () => {
  test('a backup that does not fit removes its finished files, and no others', () =>
    withSharedDisk(async (vault) => {
      await backUp(vault, 'small', 1);
      const before = await listData(vault);
      expect(before).not.toEqual([]);

      await expect(backUp(vault, 'large', 13)).rejects.toThrow(/must stay free/);
      expect(await listData(vault)).toEqual(before);
    }));

  test.each([
    [2, { level: 'ok' }],
    [3.5, { level: 'warn', problem: 'DISK_LOW', alarm: 'DISK_TOO_FULL' }],
    [7, { level: 'fail', problem: 'DISK_FULL', alarm: 'DISK_TOO_FULL' }],
  ])('the check notifies unless three more backups of %d MiB fit', (mebibytes, finding) =>
    withSharedDisk(async (vault, path) => {
      const { run } = await backUp(vault, 'first', mebibytes);
      const reads = createVaultReads(vault, now());
      const ctx = {
        config: { vault: { folder: path } },
        path: String,
        reads,
        setNodes: [{ name: run.node }],
        chains: [],
      };

      expect(await diskCheck.run(ctx as unknown as CheckContext)).toMatchObject([finding]);
    }),
  );
});
