/** `prune --damaged` for the backups that only the second vault has. */

import { isSecondVaultCopiedOnAws } from '#config/from-aws.ts';
import { listOpenLosses } from '#core/audit/audit.ts';
import { listDamage } from '#core/evidence/queries.ts';
import type { Result } from '#core/evidence/record.ts';
import { formatSetId } from '#core/names.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { type Vault, VaultUnavailable } from '#core/vault.ts';
import { readAuditRecord } from '#vault/audit/records.ts';
import { createFileInspector, type InspectedFiles } from '#vault/files/inspect-files.ts';
import { FORMAT_KEY } from '#vault/layout/layout.ts';
import { readManifestIfIntact, readTombstone } from '#vault/logs/manifests.ts';
import { resolveTrustedKeys, type Trust } from '#vault/logs/trust.ts';
import { readEvidence } from '#vault/records/evidence.ts';
import { acceptLoss, isCopyGivenUp, readAcceptedLosses } from '#vault/sets/accepted-losses.ts';
import { listArtifacts } from '#vault/sets/files.ts';
import { openRemovalLog, recordRemovals } from '#vault/sets/removals.ts';
import { openSigner } from '../shared/config.ts';
import { tryRecordResults } from '../shared/evidence/evidence.ts';
import { logProgress } from '../shared/log.ts';
import { readCallerName } from '../shared/requests/caller.ts';
import { readConfigPublicKeys } from '../shared/signing-keys.ts';
import { openVault } from '../shared/vaults.ts';
import type { PruneContext } from './context.ts';
import { toReadResults } from './find-damage.ts';

interface GiveUpPass extends PruneContext {
  readonly second: Vault;
  readonly trust: Trust;
  readonly dryRun: boolean;
}

interface DamagedCopy {
  readonly manifest: Manifest;
  /** The keys of the files whose damage is on record. */
  readonly recorded: readonly string[];
}

/**
 * Accepts the damage of the copies that the first vault cannot repair. This ends their alarm and deletes nothing: the
 * second vault's retention decides about the rest. Resolves to a note for each.
 */
export async function giveUpDamagedCopies(
  ctx: PruneContext,
  node: string,
  dryRun: boolean,
  only?: ReadonlySet<number>,
): Promise<string[]> {
  const { secondVault } = ctx.config;
  if (secondVault === undefined) return [];

  const trust = await resolveTrustedKeys(ctx.vault, await readConfigPublicKeys(ctx, await openSigner(ctx)));
  const pass: GiveUpPass = { ...ctx, second: await openVault(secondVault, ctx), trust, dryRun };

  const notes: string[] = [];
  const copies = await listDamagedCopies(pass, node);
  for (const copy of copies.filter(({ manifest }) => only?.has(manifest.seq) ?? true))
    notes.push(`${formatSetId(node, copy.manifest.seq)} ${await giveUpCopy(pass, copy)}`);

  return notes;
}

async function listDamagedCopies(
  { vault, second, trust, clock, config }: GiveUpPass,
  node: string,
): Promise<DamagedCopy[]> {
  const evidence = await readEvidence({ vault, network: config.network, trust }, node, clock.now());
  const audited = await readAuditRecord({ vault: second, firstVault: vault, role: 'second' }, trust);
  const accepted = await readAcceptedLosses(vault, node, trust);
  const known = [
    ...evidence.damage.filter((damage) => damage.vault === 'second'),
    ...listOpenLosses(audited?.audit).filter((loss) => loss.code === 'BACKUP_LOST' && loss.node === node),
  ];

  const copies: DamagedCopy[] = [];
  for (const seq of new Set(known.flatMap((each) => each.seq ?? []))) {
    const tombstone = (await readTombstone(vault, node, seq))?.value;
    const manifest = (await readManifestIfIntact(vault, node, seq))?.value;
    if (tombstone === undefined || manifest === undefined) continue;

    const recorded = listDamage(evidence, { seq }, 'second').map(({ file }) => file);
    if (!isCopyGivenUp(accepted, tombstone, evidence)) copies.push({ manifest, recorded });
  }

  return copies;
}

/** Reads the copy again, because it may have been repaired. Resolves to the rest of the note. */
async function giveUpCopy(pass: GiveUpPass, { manifest, recorded }: DamagedCopy): Promise<string> {
  const givenUp = `is damaged in the second vault, and ${pass.dryRun ? 'would be' : 'is'} given up there, which ends the alarm`;
  const files = await inspectCopy(pass, manifest);

  if (files instanceof VaultUnavailable) {
    if (!isSecondVaultCopiedOnAws(pass.config))
      return `is not given up in the second vault: ${files.message}. ${files.remedy}`;

    // The second account deletes nothing on the first one's word, so the record suffices.
    if (!pass.dryRun) await accept(pass, manifest, recorded);
    return givenUp;
  }

  if (!pass.dryRun) await recordInspection(pass, manifest, files, recorded);
  return files.damaged.length === 0 ? 'is whole again in the second vault' : givenUp;
}

async function inspectCopy(pass: GiveUpPass, manifest: Manifest): Promise<InspectedFiles | VaultUnavailable> {
  const { second, signal } = pass;
  logProgress(pass, `reading every byte of ${formatSetId(manifest.node, manifest.seq)} in the second vault`);

  try {
    if ((await second.stat(FORMAT_KEY)) === undefined)
      return new VaultUnavailable(`${second.url} has no ${FORMAT_KEY}`, 'Check that its disk is mounted.');

    return await createFileInspector(second, async () => undefined, signal)(manifest);
  } catch (error) {
    if (error instanceof VaultUnavailable) return error;
    throw error;
  }
}

async function recordInspection(
  pass: GiveUpPass,
  manifest: Manifest,
  files: InspectedFiles,
  recorded: readonly string[],
): Promise<void> {
  const { vault, second, trust } = pass;
  const { node, seq } = manifest;
  const lost = files.damaged.map(({ key }) => key);

  const absent = new Set<string>();
  for (const key of lost) if ((await second.stat(key)) === undefined) absent.add(key);

  // Retention has nothing left to remove, so it would write no record.
  const isGone = listArtifacts(manifest).every(({ key }) => absent.has(key));
  if (isGone) await recordRemovals(openRemovalLog(vault, node, { trust, signer: await openSigner(pass) }), [seq]);

  // While a part of the copy is left, its damage stays on record, or the next read would report it as new.
  const found = isGone ? [{ kind: 'deleted', seq } as const] : toReadResults(seq, files);
  const results = found.map((result): Result => ({ ...result, vault: 'second' }));
  await tryRecordResults(pass, 'prune', new Map([[node, results]]));

  // This comes last, because damage that is recorded after an acceptance counts as new.
  if (lost.length > 0) await accept(pass, manifest, [...new Set([...lost, ...recorded])]);
}

async function accept(pass: GiveUpPass, manifest: Manifest, lost: readonly string[]): Promise<void> {
  const defects = lost.map((about) => ({ about }));
  await acceptLoss(
    { ...pass, signer: await openSigner(pass) },
    { manifest, defects },
    'second',
    await readCallerName(pass),
  );
}
