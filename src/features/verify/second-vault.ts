import { isSecondVaultCopiedOnAws } from '#config/from-aws.ts';
import { listDamage } from '#core/evidence/queries.ts';
import { ColdObject, type Vault, VaultUnavailable } from '#core/vault.ts';
import { COLD } from '#core/verify/cold.ts';
import { createViolation, type Finding, getWorstFindingStatus } from '#core/verify/proof.ts';
import type { SecondVaultReport } from '#core/verify/verify-report.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { memoize, memoizeFirstCall } from '#io/async/memoize.ts';
import { listNamesInFolders } from '#vault/copies/copy-vault.ts';
import { FORMAT_KEY } from '#vault/layout/layout.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { compareLog, getNodeLogs, isBehindOrForked, VaultOutdated } from '#vault/members/compare-logs.ts';
import { readEvidenceWithKeys } from '#vault/records/evidence.ts';
import { isCopyGivenUp, readAcceptedLosses } from '#vault/sets/accepted-losses.ts';
import { createCopyReader, hasDataOutside, type VaultPair } from '#vault/sets/presence.ts';
import { reportDamagedFiles } from '#vault/verify/recorded-damage.ts';
import { type VerifyOptions, verifyVault } from '#vault/verify/verify.ts';
import type { VaultContext } from '../shared/context.ts';
import { assertDiskStillMounted, openVault } from '../shared/vaults.ts';

/**
 * Verifies the config's second vault like the first, and compares the two. Opens no artifacts or blocks: bytes that
 * match their digests are those of the first vault. Undefined without a second vault, or if another vault was named.
 */
export async function verifySecondVault(
  ctx: VaultContext,
  { deep: _, deepChain: __, expectHead: ___, findOutsideData: ____, ...options }: VerifyOptions,
): Promise<SecondVaultReport | undefined> {
  const loaded = ctx.access.vault === undefined ? ctx.findConfig() : undefined;
  const location = loaded?.config.secondVault;
  if (loaded === undefined || location === undefined) return undefined;
  const opened = await openVault(location, loaded);
  const second = ctx.watchVault?.(opened) ?? opened;
  const about = second.url;
  const skip = (level: Finding['level'], code: string, text: string): SecondVaultReport => {
    return { vault: about, status: 'unknown', bytes: 0, findings: [{ level, code, about, text }] };
  };
  try {
    if ((await second.stat(FORMAT_KEY)) === undefined) {
      await assertDiskStillMounted(location, loaded.path);
      return skip('note', 'SECOND_VAULT_EMPTY', `nothing has been copied to the second vault ${about} yet`);
    }
    // After a rotation, only the first vault has the endorsements until the next copy.
    const endorsed = await resolveTrustedKeys(options.vault, options.publicKeys);
    const publicKeys = [...options.publicKeys, ...endorsed.values()];
    const first = options.vault;
    const openRecords = memoize(async (node: string) => {
      const evidence = await readEvidenceWithKeys(first, publicKeys, node, ctx.clock.now());
      return createVerifiedCopyReader(
        { first, second, evidence, trust: endorsed },
        node,
        isSecondVaultCopiedOnAws(loaded.config),
      );
    });
    const { findings, sets, chains, members } = await verifyVault({
      ...options,
      vault: second,
      publicKeys,
      revivesExpired: true,
      readCopy: async (manifest, tombstone, files) => (await openRecords(manifest.node))(manifest, tombstone, files),
    });
    reportDamagedFiles(second, { sets, chains });
    const inSecond = [findings, ...[...sets, ...chains, ...members].map((each) => each.findings)].flat();
    const all = [
      ...inSecond
        .filter(({ level, code }) => level !== 'note' && code !== 'NOTHING_TO_PROVE')
        .map((finding) => ({ ...finding, text: `in the second vault ${about}: ${finding.text}` })),
      ...(await compareHeads(options.vault, second)),
    ];
    const bytes = [...sets, ...chains].reduce((sum, each) => sum + each.bytes, 0);
    return { vault: about, status: getWorstFindingStatus(all), bytes, findings: all };
  } catch (error) {
    if (error instanceof ColdObject)
      return skip('unknown', COLD, `the second vault was not verified: ${error.message}. ${error.remedy}`);
    if (!(error instanceof VaultUnavailable)) throw error;
    // On AWS it usually belongs to another account, which this user is not meant to reach.
    const level = isSecondVaultCopiedOnAws(loaded.config) ? 'note' : 'unknown';
    return skip(level, 'SECOND_VAULT_UNREACHABLE', `the second vault was not verified: ${error.message}`);
  }
}

function createVerifiedCopyReader(
  pair: VaultPair,
  node: string,
  isSecondAccount: boolean,
): NonNullable<VerifyOptions['readCopy']> {
  const readCopy = createCopyReader(pair, node);
  const readAccepted = memoizeFirstCall(() => readAcceptedLosses(pair.first, node, pair.trust));

  return async (manifest, tombstone, files) => {
    const isDamaged = listDamage(pair.evidence, manifest, 'second').length > 0;
    const isGivenUp = isDamaged && isCopyGivenUp(await readAccepted(), tombstone, pair.evidence);

    // The second account's retention leaves no record here, and references to snapshots go with the original.
    if (isSecondAccount || hasDataOutside(manifest)) return { isGivenUp };
    return { ...(await readCopy(manifest.seq, files)), isGivenUp };
  };
}

async function compareHeads(vault: Vault, second: Vault): Promise<Finding[]> {
  const nodes = await listNamesInFolders([vault, second], ['sets', 'chain']);
  const logs = nodes.map(getNodeLogs).flatMap(({ sets, chain }) => [sets, chain]);
  return (await mapConcurrent(logs, (log) => compareLog(vault, second, log))).flatMap((compared): Finding[] => {
    const { key, log, ours, theirs } = compared;
    if (isBehindOrForked(compared)) {
      const { message, remedy } = new VaultOutdated(second.url, key);
      return [createViolation('VAULT_BEHIND', key, `${message}. ${remedy}`)];
    }
    const text = `the second vault has ${theirs} of the ${ours} manifests in ${log.prefix}`;
    return theirs < ours ? [{ level: 'note', code: 'SECOND_VAULT_LAGGING', about: log.prefix, text }] : [];
  });
}
