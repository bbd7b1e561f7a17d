import { cp, mkdtempDisposable, open } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { toSlot } from '#core/time/schedule.ts';
import { type Dumper, PG_DUMP } from '#features/backup/capture/database-capture.ts';
import { runSetBackupLocally } from '#features/backup/run-backup.ts';
import { requireNamedOrOnlyNode } from '#features/shared/config.ts';
import { prepareSetNode } from '#features/shared/nodes.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import type { Protocol } from '#protocols/protocol.ts';
import { getProtocol } from '#protocols/registry.ts';
import { requireSetBySelector } from '#vault/logs/manifests.ts';
import type { CliContext, CommandResult } from '../command.ts';
import { runVerify } from '../commands/verify-vault.ts';
import { loadContext } from '../context.ts';
import { VALIDATOR_NODE } from './network/config.ts';
import type { DemoDamage } from './results.ts';
import { DEMO_FILES, type DemoSetup } from './setup.ts';
import { assertExitCode } from './steps.ts';

/** Flips one bit in the middle of the participant's dump, in a copy of the vault. */
export async function demonstrateBitFlip({ cli }: DemoSetup): Promise<DemoDamage> {
  return withTemporaryVaultPath(async (vault) => {
    await cp(join(cli.cwd, DEMO_FILES.vault), vault, { recursive: true });
    const { manifest } = await requireSetBySelector(createFolderVault(vault), 'latest');
    const [artifact] = manifest.value.components.find(({ role }) => role === 'participant')?.artifacts ?? [];
    if (artifact === undefined) throw new TypeError('the backup has no participant');
    const byteOffset = Math.floor(artifact.size / 2);
    await flipBit(join(vault, artifact.key), byteOffset);
    const found = await verifyScratchVault(cli, vault);
    await cp(join(cli.cwd, DEMO_FILES.vault, artifact.key), join(vault, artifact.key));
    assertExitCode('verify: the repaired copy', 0, await verifyScratchVault(cli, vault));
    return {
      what: `one bit of byte ${byteOffset} of ${artifact.key}`,
      found,
      repair: 'the file from the intact vault',
    };
  });
}

/**
 * Captures a set in the wrong order while the app keeps writing, like a tool that ignores the order. Sealing
 * succeeds, and `verify` must find the violation.
 */
export async function demonstrateWrongOrder({ cli, network, dumper = PG_DUMP }: DemoSetup): Promise<DemoDamage> {
  return withTemporaryVaultPath(async (vault) => {
    const ctx = await loadContext(cli);
    const elsewhere = { ...ctx, config: { ...ctx.config, vault: { folder: vault } } };
    const prepared = await prepareSetNode(elsewhere, requireNamedOrOnlyNode(ctx.config, VALIDATOR_NODE));
    const { clock, env, signal } = cli;
    const dumpAfterNextUpdate: Dumper['dump'] = async (...dump) => {
      await network.load.waitForOffset(network.load.ingested + 1n);
      return dumper.dump(...dump);
    };
    const deps = { clock, env, signal, onCapture: () => {}, lookupProtocol: getProtocolWithReversedOrder };
    const request = { slot: toSlot(clock.now()), reason: 'manual' } as const;
    await runSetBackupLocally(elsewhere, prepared, request, {
      ...deps,
      dumper: { ...dumper, dump: dumpAfterNextUpdate },
    });
    const found = await verifyScratchVault(cli, vault);
    const again = { ...request, slot: toSlot(new Date(clock.now().getTime() + 1000)) };
    await runSetBackupLocally(elsewhere, prepared, again, { ...deps, lookupProtocol: getProtocol, dumper });
    assertExitCode('verify: the new backup', 0, await verifyScratchVault(cli, vault, false));
    return { what: 'the participant first, then the app', found, repair: 'a backup in the right order' };
  });
}

const getProtocolWithReversedOrder = (name: string): Protocol => {
  const real = getProtocol(name);
  return { ...real, order: real.order.map(([before, after]) => [after, before] as const), laws: [] };
};

const verifyScratchVault = (cli: CliContext, vault: string, all = true): Promise<CommandResult> =>
  runVerify(cli, { vault, publicKey: [DEMO_FILES.publicKey], all }, []);

async function withTemporaryVaultPath<T>(work: (vault: string) => Promise<T>): Promise<T> {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'ledgerhold-demo-'));
  return await work(join(folder.path, 'vault'));
}

async function flipBit(path: string, byteOffset: number): Promise<void> {
  await using file = await open(path, 'r+');
  const { buffer } = await file.read(Buffer.alloc(1), 0, 1, byteOffset);
  await file.write(Buffer.from([(buffer[0] ?? 0) ^ 1]), 0, 1, byteOffset);
}
