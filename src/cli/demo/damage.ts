import { cp, mkdtemp, open, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { toSlot } from '../../core/schedule.ts';
import { type Dumper, PG_DUMP } from '../../features/backup/capture/database-capture.ts';
import { runBackup } from '../../features/backup/run-backup.ts';
import { getNode, loadConfig } from '../../features/shared/config.ts';
import { prepareNode } from '../../features/shared/nodes.ts';
import { verifyVerb } from '../../features/verify/verify-sets.ts';
import { createFolderVault } from '../../local/folder-vault.ts';
import type { Protocol } from '../../protocols/protocol.ts';
import { getProtocol } from '../../protocols/registry.ts';
import { findSet } from '../../vault/manifests.ts';
import type { CliContext, CommandResult } from '../command.ts';
import { VALIDATOR_NODE } from './network/config.ts';
import { DEMO_FILES, type DemoWorld } from './world.ts';

/** The damage to a vault, and the findings of `verify`. */
export interface Damage {
  readonly what: string;
  readonly found: CommandResult;
}

/** Flips one bit in the middle of the participant's dump, in a copy of the vault. */
export async function flippedBit({ shell }: DemoWorld): Promise<Damage> {
  return inScratch(async (vault) => {
    await cp(join(shell.cwd, DEMO_FILES.vault), vault, { recursive: true });
    const { manifest } = await findSet(createFolderVault(vault), 'latest');
    const [artifact] = manifest.value.components.find(({ role }) => role === 'participant')?.artifacts ?? [];
    if (artifact === undefined) throw new TypeError('the set has no participant');
    const at = Math.floor(artifact.size / 2);
    await flip(join(vault, artifact.key), at);
    return { what: `one bit of byte ${at} of ${artifact.key}`, found: await proved(shell, vault) };
  });
}

/**
 * Captures a set in the wrong order while the app continues to work, like a tool that does not know the order. The seal
 * itself finds no error.
 */
export async function reversedPair({ shell, network, dumper = PG_DUMP }: DemoWorld): Promise<Damage> {
  return inScratch(async (vault) => {
    const loaded = await loadConfig(shell);
    const elsewhere = { ...loaded, config: { ...loaded.config, vault: { folder: vault } } };
    const prepared = await prepareNode(elsewhere, getNode(loaded.config, VALIDATOR_NODE));
    const { clock, env, signal } = shell;
    const later: Dumper['dump'] = async (...dump) => {
      await network.load.waitForOffset(network.load.ingested + 1n);
      return dumper.dump(...dump);
    };
    const world = { clock, env, signal, onCapture: () => {}, protocolNamed: believed };
    const request = { slot: toSlot(clock.now()), reason: 'manual' } as const;
    await runBackup(elsewhere, prepared, request, { ...world, dumper: { ...dumper, dump: later } });
    return { what: 'the participant first, then the app', found: await proved(shell, vault) };
  });
}

const believed = (name: string): Protocol => {
  const real = getProtocol(name);
  return { ...real, order: real.order.map(([before, after]) => [after, before] as const), laws: [] };
};

const proved = (shell: CliContext, vault: string): Promise<CommandResult> =>
  verifyVerb(shell, { vault, publicKey: [DEMO_FILES.publicKey], all: true }, []);

async function inScratch<T>(work: (vault: string) => Promise<T>): Promise<T> {
  const folder = await mkdtemp(join(tmpdir(), 'ledgerhold-demo-'));
  try {
    return await work(join(folder, 'vault'));
  } finally {
    await rm(folder, { recursive: true });
  }
}

async function flip(path: string, at: number): Promise<void> {
  const file = await open(path, 'r+');
  try {
    const { buffer } = await file.read(Buffer.alloc(1), 0, 1, at);
    await file.write(Buffer.from([(buffer[0] ?? 0) ^ 1]), 0, 1, at);
  } finally {
    await file.close();
  }
}
