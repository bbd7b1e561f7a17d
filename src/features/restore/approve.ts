import type { CliContext, CommandResult } from '../../cli/command.ts';
import { approvedText } from '../../cli/render/restore/approved.ts';
import { createProtocolLookup } from '../../config/restore-policy.ts';
import { formatStatement } from '../../core/restore/takeover.ts';
import { getNode, loadConfig, openSigner } from '../shared/config.ts';
import { publicKeysMeant, type TrustFlags } from '../shared/trust.ts';
import { UsageError } from '../shared/usage-error.ts';
import { openPlanVault } from '../shared/vaults.ts';
import { approvePlan } from './apply/fence/approval.ts';
import { type FencedFlags, personHere, userHere } from './plan/statement.ts';
import { readPlan } from './plan-file.ts';

export type ApproveFlags = TrustFlags & Pick<FencedFlags, 'because'>;

/** Records that this user agrees to a plan that somebody else will apply. */
export async function restoreApprove(
  shell: CliContext,
  flags: ApproveFlags,
  [file = '']: readonly string[],
): Promise<CommandResult> {
  const plan = await readPlan(shell.cwd, file);
  if (plan.format === 'ledgerhold/chain-restore-plan/1') {
    throw new UsageError('the restore of a chain needs no approval', 'It fills a new folder, and replaces nothing.');
  }
  const loaded = await loadConfig(shell);
  const { because } = flags;
  const by = formatStatement({ by: personHere(), ...(because !== undefined && { because }) });
  const entry = await approvePlan(
    plan,
    { user: userHere(), by },
    {
      vault: await openPlanVault(shell, loaded, plan),
      publicKeys: await publicKeysMeant(shell, flags),
      protocolNamed: createProtocolLookup(getNode(loaded.config, plan.node)),
      clock: shell.clock,
      signal: shell.signal,
      signer: await openSigner(loaded),
    },
  );
  return { exit: 0, code: 'APPROVED', data: { approval: entry }, text: approvedText(plan, entry) };
}
