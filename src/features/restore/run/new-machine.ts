import type { AnyNode } from '#config/nodes.ts';
import { isChainNode } from '#config/order.ts';
import { getIntervalSeconds } from '#config/sets/every.ts';
import { getAgeSeconds } from '#core/time/age.ts';
import { formatSeconds } from '#core/time/format-seconds.ts';
import { getLossLimitSeconds } from '#core/time/loss-limit.ts';
import { readChainManifestsNewestFirst } from '#vault/chain/newest-history.ts';
import { readManifestsNewestFirst } from '#vault/sets/newest.ts';
import { getRecoveryPagePath } from '../../shared/advice/recovery-page.ts';
import type { Context } from '../../shared/context.ts';
import { readMachineKey } from '../../shared/requests/rehearsal.ts';
import { readOrWarn } from '../shared/unread.ts';
import type { RunResult } from './run.ts';

/** Of these nodes' newest backups from before a time, those that another machine has signed. Undefined after a warning. */
async function listBackupsOfOtherMachines(ctx: Context, names: readonly string[], before: Date) {
  const list = async () => {
    const own = await readMachineKey(ctx);
    const vault = await ctx.openVault();
    const found: { node: AnyNode; sealedAt: string }[] = [];
    for (const node of own === undefined ? [] : ctx.config.nodes.filter(({ name }) => names.includes(name))) {
      const read = isChainNode(node) ? readChainManifestsNewestFirst : readManifestsNewestFirst;
      for await (const { value } of read(vault, node.name)) {
        if (Date.parse(value.sealedAt) > before.getTime()) continue;
        if (value.signer !== own) found.push({ node, sealedAt: value.sealedAt });
        break;
      }
    }
    return found;
  };
  return readOrWarn(ctx, 'whether another machine backs up these nodes', list);
}

/** A warning for each node whose backups by another machine are not overdue. That machine may not be lost at all. */
export async function describeLiveSchedulers(ctx: Context, nodes: readonly string[]): Promise<string[]> {
  const now = ctx.clock.now();
  const backups = await listBackupsOfOtherMachines(ctx, nodes, now);
  if (backups === undefined) return [];

  return backups.flatMap(({ node, sealedAt }) => {
    const age = getAgeSeconds(sealedAt, now);
    if (age > getLossLimitSeconds(getIntervalSeconds(node))) return [];
    const effect = isChainNode(node) ? 'starts a node with the same key' : 'pauses their backups';
    return `another machine backed up ${node.name} ${formatSeconds(age)} ago, so production and its scheduler may still be running. This recovery ${effect}. To rehearse, stop here, and use \`ledgerhold restore test\``;
  });
}

/** After a recovery that has changed the signing key, the page that is kept offline does not verify new backups. */
export async function askForNewPage(ctx: Context, result: RunResult): Promise<RunResult> {
  const { status, recovery, record } = result;
  if (status !== 'RECOVERED' || ctx.config.vault.readOnly === true) return result;
  const backups = await listBackupsOfOtherMachines(ctx, recovery.nodes, new Date(record.startedAt));
  if (backups?.length === 0) return result;

  // The config may have changed since the page was written, for example to name a new vault.
  const command = ctx.formatCommand(['init', '--page']);
  const request = `Run \`${command}\`, and store ${getRecoveryPagePath(ctx)} offline in place of the old recovery page. This machine ${backups === undefined ? 'may sign' : 'signs'} with a new key, which the old page does not know.`;
  return { ...result, recovery: { ...recovery, after: [...recovery.after, request] } };
}
