import type { Loss } from '#core/audit/audit.ts';
import { LedgerholdError, readOrElse } from '#core/errors.ts';
import { createViolation, type Finding } from '#core/verify/proof.ts';
import { readAuditRecord } from '#vault/audit/records.ts';
import { auditNow, hasNewestChanged, recordAudit } from '#vault/audit/schedule.ts';
import { describeOpenLosses } from '#vault/checks/loss.ts';
import type { VerifyReport } from '#vault/verify/verify.ts';
import { openSigner } from '../shared/config.ts';
import type { VaultContext } from '../shared/context.ts';
import { type AuditedVault, formatPublicKey, openAuditedVaults } from '../shared/inventory/losses.ts';

/** Audits both vaults, and records that if this machine may. The verification itself reports damaged files. */
export async function auditDuringVerification(ctx: VaultContext, verified: VerifyReport): Promise<Finding[]> {
  const loaded = ctx.access.vault === undefined && ctx.access.record !== false ? ctx.findConfig() : undefined;
  const signer =
    loaded &&
    (await readOrElse(
      async () => openSigner(loaded),
      // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the audit is made all the same, and only not recorded
      () => undefined,
    ));
  const network = loaded?.config.network ?? '';
  const auditOne = async (ports: AuditedVault): Promise<Finding[]> => {
    if (ctx.access.vault !== undefined && (await isCoveredByCheckpoint(ports, verified))) return [];

    const recording =
      signer &&
      readOrElse(
        async () => recordAudit(ports, { signer, network, isForced: true }),
        // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the audit is then repeated without a record, and that one rejects
        () => undefined,
      );
    const { audit } = (await recording) ?? (await auditNow(ports, await readAuditRecord(ports, ports.trust)));
    // A named vault may be a member's copy without chain files, or a second vault that is getting a hold.
    const isReported = ({ code, key }: Loss) =>
      ctx.access.vault === undefined ||
      !(code === 'HOLD_INCOMPLETE' || (code === 'BACKUP_LOST' && key.startsWith('chain/')));
    const reported = audit && { ...audit, losses: audit.losses.filter(isReported) };
    const losses = { known: [], vaults: [{ ...ports, audit: reported }], publicKey: formatPublicKey(ctx) };
    const found = await describeOpenLosses(losses);
    return found.map(({ text, remedy }) => createViolation('VAULT_BEHIND', ports.vault.url, `${text}. ${remedy}`));
  };
  const findings = await Array.fromAsync(await openAuditedVaults(ctx), (ports) =>
    auditOne(ports).catch((error: unknown): Finding[] => {
      if (!(error instanceof LedgerholdError)) throw error;
      const about = ports.vault.url;
      return [{ level: 'unknown', code: 'AUDIT_FAILED', about, text: `${about} was not audited: ${error.message}` }];
    }),
  );
  return findings.flat();
}

/**
 * An audit of a member's copy reads every manifest. The checkpoint already shows each loss, except that of a manifest
 * that was both delivered and deleted since the last check.
 */
async function isCoveredByCheckpoint(
  ports: AuditedVault,
  { checkpoint, sets, members, chains }: VerifyReport,
): Promise<boolean> {
  const hasOnlyChains = sets.length + members.length === 0;
  if (checkpoint === undefined || !hasOnlyChains) return false;

  const logs = chains.map(({ node }) => ({ kind: 'chain', name: node }) as const);
  return !(await hasNewestChanged(ports, undefined, logs));
}
