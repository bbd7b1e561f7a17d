import { isChainNode } from '../../../config/order.ts';
import type { Assessment, Recovery } from '../../../core/checks/findings.ts';
import { ignoreError, LedgerholdError } from '../../../core/errors.ts';
import { mapNodes } from '../../../vault/access/concurrency.ts';
import { readBackupLock } from '../../../vault/files/locks.ts';
import { HISTORY, readSealedManifest, SETS } from '../../../vault/logs/manifest-log.ts';
import type { Context } from '../../shared/context.ts';

/** Adds what the store says about the lock of each backup that a restore would take, if the config locks the vault. */
export async function addLocks(ctx: Context, assessment: Assessment): Promise<Assessment> {
  const { config, clock } = ctx;
  if (config.aws === undefined && config.vault.s3?.objectLock === undefined) return assessment;
  const vault = await ctx.openVault();
  const addLock = async (recovery: Recovery): Promise<Recovery> => {
    const { node, backup } = recovery;
    if (backup === undefined) return recovery;
    const seq = Number(backup.split('/')[1]);
    const isChain = config.nodes.some((each) => each.name === node && isChainNode(each));
    const manifest = await (isChain
      ? readSealedManifest(vault, HISTORY, node, seq)
      : readSealedManifest(vault, SETS, node, seq));
    const lock = manifest && (await readBackupLock(vault, manifest.value, clock.now()));
    if (lock === undefined) return recovery;
    return { ...recovery, lock: lock === 'none' ? {} : { mode: lock.mode, until: lock.until.toISOString() } };
  };
  // The checks report a vault that cannot be read.
  const tryAddLock = async (each: Recovery) => (await addLock(each).catch(ignoreError(LedgerholdError))) ?? each;
  return { ...assessment, recovery: await mapNodes(assessment.recovery, tryAddLock) };
}
