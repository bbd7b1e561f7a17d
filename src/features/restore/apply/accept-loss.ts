import * as z from 'zod';
import { listOpenLosses } from '#core/audit/audit.ts';
import { ignoreError } from '#core/errors.ts';
import { NetworkName } from '#core/names.ts';
import { ColdObject } from '#core/vault.ts';
import { acceptLosses, findLostKnownBackups } from '#vault/audit/losses.ts';
import { readAuditRecord } from '#vault/audit/records.ts';
import { auditNow, recordAudit } from '#vault/audit/schedule.ts';
import { type AddressedLosses, describeOpenLosses } from '#vault/checks/loss.ts';
import { initOrAssertVaultNetwork } from '#vault/logs/format.ts';
import { storeSignerPublicKey } from '#vault/logs/trust.ts';
import { openSigner } from '../../shared/config.ts';
import type { Context } from '../../shared/context.ts';
import { listNodeLogs } from '../../shared/inventory/known-backups.ts';
import { listWitnessedBackups, openAuditedVaults } from '../../shared/inventory/losses.ts';
import type { Json } from '../../shared/json.ts';
import { openVaultToFill } from '../../shared/vaults.ts';
import { findOpenFill, openFillJournal } from '../records/fills.ts';
import { readOrWarn } from '../shared/unread.ts';
import { acceptPartialCopies } from './accept-partial-copies.ts';

export const AcceptedLossJson = z.object({
  vault: z.string(),
  dryRun: z.boolean(),
  /** The message of each loss. Empty if there is none to accept. */
  losses: z.array(z.string()),
});

/** Ends the alarm about backups that have left a vault. Deletes nothing: the hidden versions stay readable. */
export async function acceptVaultLoss(ctx: Context, { dryRun = false }): Promise<Json<typeof AcceptedLossJson>> {
  const { config, clock } = ctx;
  const vaults: AddressedLosses[] = [];
  const all = await openAuditedVaults(ctx);
  for (const ports of all) {
    const last = await readAuditRecord(ports, ports.trust);
    // A second vault that does not answer must not keep the first one's alarm from ending.
    const isOptional = ports.role === 'second' && listOpenLosses(last?.audit).length === 0;
    const audit = () => auditNow(ports, last);
    const found = await (isOptional ? readOrWarn(ctx, 'whether the second vault has lost backups', audit) : audit());
    vaults.push({ ...ports, audit: found?.audit });
  }
  const [{ vault, trust }] = all;
  const remembered = await listWitnessedBackups(ctx, listNodeLogs(config.nodes), vaults);
  const known = await findLostKnownBackups(vault, remembered, async () => trust);
  const findings = await describeOpenLosses({ known, vaults });
  if (findings.length > 0 && !dryRun) {
    const network = NetworkName.parse(config.network);
    const signing = { vault: await openVaultToFill(config.vault, ctx), clock, signer: await openSigner(ctx) };
    await initOrAssertVaultNetwork(signing.vault, network);
    const withLosses = vaults.filter(({ audit }) => listOpenLosses(audit).length > 0);
    const times = withLosses.flatMap(({ audit }) =>
      audit?.losses.some(({ changedAt }) => changedAt) ? audit.seenUntil : [],
    );
    await storeSignerPublicKey(signing.vault, signing.signer);
    for (const ports of all.filter(({ role }) => withLosses.some((each) => each.role === role)))
      await recordAudit(ports, { signer: signing.signer, isForced: true, accepts: true });
    const hiddenUntil = times.length === 0 ? undefined : Math.max(...times);
    await acceptLosses(signing, { known, hiddenUntil }, { network, by: ctx.actor });

    const second = withLosses.find(({ role }) => role === 'second');
    if (second !== undefined) {
      const open = listOpenLosses(second.audit);
      await acceptPartialCopies(ctx, signing, second.vault, open).catch(ignoreError(ColdObject));
    }
  }

  const losses = findings.map(({ text }) => text);
  if ((await findOpenFill(ctx)) !== undefined) {
    losses.push(`${vault.url} lacks the backups that its unfinished fill has not copied`);
    if (!dryRun) await openFillJournal(ctx).end();
  }
  return { vault: vault.url, dryRun, losses };
}
