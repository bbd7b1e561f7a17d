import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { RecoveryOptions } from '#core/restore/run-record.ts';
import { backUpNode } from '#features/backup/back-up-node.ts';
import type { Recovery, Run } from '#features/restore/contracts/recovery.ts';
import { buildRecovery } from '#features/restore/plan/build-recovery.ts';
import { loadPlan } from '#features/restore/run/plans.ts';
import { planBestRoute } from '#features/restore/run/route.ts';
import type { Context } from '#features/shared/context.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { loadTestContext } from '../context.ts';

/** One backup and its plan, which many worlds share. */
export interface WalletBackup {
  readonly ctx: Context;
  /** The real list of steps, but for the pause of the backups, which would change the shared vault. */
  build(options?: RecoveryOptions): Promise<Recovery>;
}

/** Backs up a running node that is called `node`. The commands of its deployment are `up` and `down`. */
export async function backUpWallet(cwd: string, settings: object): Promise<WalletBackup> {
  await generateSigningKeyFile(join(cwd, 'key.pem'));
  const nodes = [{ name: 'node', deployment: { commands: { start: 'up', stop: 'down' } }, ...settings }];
  const config = {
    network: 'lab',
    vault: { folder: './vault' },
    encryption: 'none',
    signing: { keyFile: './key.pem' },
    nodes,
  };
  await writeFile(join(cwd, 'ledgerhold.yaml'), JSON.stringify(config));
  const ctx = await loadTestContext({ cwd, env: { HOME: cwd, PATH: cwd, PASSWORD: crypto.randomUUID() } });
  await backUpNode(ctx, { node: 'node', reason: 'manual' });
  const { plan, file } = await loadPlan(ctx, await planBestRoute(ctx, { out: join(cwd, 'plan.json') }));
  const build: WalletBackup['build'] = async (options = {}) => {
    const recovery = await buildRecovery({ ctx, vault: await ctx.openVault(), options }, plan, file);
    const steps = recovery.steps.map((step) =>
      step.id.endsWith('-backups') ? { ...step, action: async () => {} } : step,
    );
    return { ...recovery, steps };
  };
  return { ctx, build };
}

interface Machine {
  readonly maySetAside: boolean;
  startForRun(): unknown;
  stop(): unknown;
  backUp(): unknown;
}

export const createWalletRun = (ctx: Context, notes: Run['notes'], machine: Machine): Run => ({
  ctx,
  notes,
  identity: undefined,
  fenced: {},
  maySetAside: async () => machine.maySetAside,
  verify: async () => {},
  apply: () => Promise.reject(new Error('this ledger imports nothing')),
  replaceClaims: () => Promise.reject(new Error('a wallet has no claims')),
  execute: async (_, step) => void (await (step === 'start-node' ? machine.startForRun() : machine.stop())),
  backUp: async () => void (await machine.backUp()),
});
