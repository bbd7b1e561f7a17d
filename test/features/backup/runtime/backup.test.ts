import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, test } from '@jest/globals';
import { CaptureFailed } from '#core/sets/receipts.ts';
import { type CaptureControl, createLocalCaptures, type LocalCapture } from '#features/backup/capture/captures.ts';
import { createBackupRuntime } from '#features/backup/runtime/backup.ts';
import type { Protocol } from '#protocols/protocol.ts';
import { MemoryVault } from '#test/fakes/memory-vault.ts';
import { buildToyRun, createToyCaptures, generateKeys, healthy, toyProtocol } from '#test/support/sets/toy-sets.ts';
import { loadBuiltWorkflow } from '#test/support/workflows.ts';
import { listManifestSeqs } from '#vault/logs/manifests.ts';
import { readLatestLease } from '#vault/records/leases.ts';

const keys = generateKeys();
const now = () => new Date('2026-11-01T00:00:00Z');

/** The real steps over a vault in memory; `during` is what a capture does before it ends. */
function fixture(
  during: (component: string, watch: CaptureControl) => Promise<void> = async () => {},
  protocol: Protocol = toyProtocol,
) {
  const vault = new MemoryVault();
  const log: string[] = [];
  const toy = createToyCaptures(vault, healthy, now);
  const captureOf = (component: string): LocalCapture => ({
    source: { kind: 'toy', at: `toy://${component}` },
    take: async (order, watch) => {
      log.push(`> ${component}`);
      try {
        await during(component, watch);
        return await toy.finish(await toy.start(order));
      } finally {
        log.push(`< ${component}`);
      }
    },
  });
  const ports = {
    vault,
    clock: { now },
    signer: keys.signer,
    isHolderGone: () => false,
    lookupProtocol: () => protocol,
    captures: createLocalCaptures(captureOf, () => {}),
  };
  return {
    vault,
    log,
    runtime: createBackupRuntime(loadBuiltWorkflow('backup'), ports, ({ step, kind }) => log.push(`${kind} ${step}`)),
  };
}

const run = buildToyRun('2026-11-01T00:00:00Z');
const sideBySide: Protocol = { ...toyProtocol, order: [] };
const options = { executionId: 'test-1' };
const manifests = (vault: MemoryVault) => listManifestSeqs(vault, run.node);

describe('a backup with the real steps', () => {
  test('the backup workflow is idempotent for the same scheduled time', async () => {
    const { vault, log, runtime } = fixture();
    const state = await runtime.backup(run, options);
    expect(state.sealManifest).toMatchObject({ set: 'toy-1/1', verdict: 'proven' });
    expect(log.indexOf('< app')).toBeLessThan(log.indexOf('> ledger'));
    const again = await runtime.backup(run, { executionId: 'test-2' });
    expect(again.claimSlot).toMatchObject({ outcome: 'sealed', set: 'toy-1/1' });
    expect(again.sealManifest).toBeUndefined();
    expect(await manifests(vault)).toHaveLength(1);
  });

  test('a failed backup stops all dumps, records the reason, stores nothing, and releases its lock', async () => {
    const failure = new CaptureFailed('pg_dump died', 'Look.');
    const { vault, log, runtime } = fixture(async (component, { signal }) => {
      if (component === 'app') throw failure;
      await sleep(10_000, undefined, { signal });
    }, sideBySide);
    await expect(runtime.backup(run, options)).rejects.toBe(failure);
    expect(log.indexOf('< ledger')).toBeLessThan(log.indexOf('ended failRun'));
    expect(await readLatestLease(vault, run.node, run.slot)).toMatchObject({
      value: { state: 'failed', error: { name: 'CaptureFailed', message: 'pg_dump died' } },
    });
    expect(await manifests(vault)).toEqual([]);
    const next = fixture();
    next.vault.objects.clear();
    for (const [key, body] of vault.objects) next.vault.objects.set(key, body);
    expect((await next.runtime.backup(run, { executionId: 'test-2' })).claimSlot).toMatchObject({
      outcome: 'taken',
      fence: 2,
    });
  });

  test('Ctrl-C stops a backup’s dumps at once, records the run as failed, and writes no manifest', async () => {
    const stop = new AbortController();
    const reason = new Error('Ctrl-C');
    const { vault, log, runtime } = fixture(async (_, { signal }) => {
      setTimeout(() => stop.abort(reason), 20);
      await sleep(10_000, undefined, { signal });
    });
    await expect(runtime.backup(run, { ...options, signal: stop.signal })).rejects.toBe(reason);
    expect(log.filter((line) => /^[<>]/.test(line))).toEqual(['> app', '< app']);
    expect(await readLatestLease(vault, run.node, run.slot)).toMatchObject({ value: { state: 'failed' } });
    expect(await manifests(vault)).toEqual([]);
  });
});
