import { isChainNode } from '#config/order.ts';
import type { Assessment, Recovery } from '#core/checks/findings.ts';
import { readOrElse } from '#core/errors.ts';
import type { Vault } from '#core/vault.ts';
import { mapNodes } from '#vault/access/concurrency.ts';
import { readBackupLock } from '#vault/files/locks.ts';
import { HISTORY, readSealedManifest, SETS } from '#vault/logs/manifest-log.ts';
import type { Context } from '../../shared/context.ts';

/** Adds what the store says about the lock of each backup that a restore would take, unless the vault is meant to have none. */
export async function addLocks({ config, clock }: Context, vault: Vault, assessment: Assessment): Promise<Assessment> {
  const { s3 } = config.vault;
  if (s3 === undefined || s3.objectLock === 'none') return assessment;

  const isDemanded = config.aws !== undefined || s3.objectLock !== undefined;
  const addLock = async (recovery: Recovery): Promise<Recovery> => {
    const { node, backup } = recovery;
    if (backup === undefined) return recovery;
    const seq = Number(backup.split('/')[1]);
    const isChain = config.nodes.some((each) => each.name === node && isChainNode(each));
    const manifest = await (isChain
      ? readSealedManifest(vault, HISTORY, node, seq)
      : readSealedManifest(vault, SETS, node, seq));
    const lock = manifest && (await readBackupLock(vault, manifest.value, clock.now()));
    if (lock === undefined || (lock === 'none' && !isDemanded)) return recovery;
    return { ...recovery, lock: lock === 'none' ? {} : { mode: lock.mode, until: lock.until.toISOString() } };
  };
  const tryAddLock = (each: Recovery) =>
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- no lock is claimed, and the checks report the vault
    readOrElse(
      () => addLock(each),
      () => each,
    );
  return { ...assessment, recovery: await mapNodes(assessment.recovery, tryAddLock) };
}
