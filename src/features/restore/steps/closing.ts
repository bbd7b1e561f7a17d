import { tryRead } from '#core/errors.ts';
import { RESTORED_AT } from '#core/restore/notes/databases.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import { type PlanNotice } from '#core/restore/plan-notices.ts';
import { quoteShellPath } from '#core/text/shell-quote.ts';
import { getProtocol } from '#protocols/registry.ts';
import type { VaultContext } from '../../shared/context.ts';
import type { Recovery, RunState, Step } from '../contracts/recovery.ts';
import type { RecoveredNode } from '../deployment/node.ts';
import { isWaitPending } from '../survey/waits.ts';
import { readWaits } from './waits.ts';

const WAIT_SCOPE = { role: 'participant', settledBy: 'catch-up' };

const WAIT_CODE = 'WAIT_FOR_CATCH_UP';

/** The item with the command that waits, if a restored part has a wait. It names the plan's file, so no ledger can list it. */
export function listWaitAdvice(ctx: VaultContext, { protocol, components }: RestorePlan, file: string): PlanNotice[] {
  const { waits = [] } = getProtocol(protocol).restore;
  if (!waits.some(({ role }) => components.some((each) => each.role === role))) return [];
  return [buildWaitAdvice(ctx, file)];
}

function buildWaitAdvice(ctx: VaultContext, file: string): PlanNotice {
  const command = ctx.formatCommand(['restore', 'check', quoteShellPath(file), '--wait']);
  return {
    code: WAIT_CODE,
    message: `\`${command}\` exits with code 0 when your apps may submit to the ledger again.`,
  };
}

/** Gives the plan of a network or a failover the same item as that of one node. */
export function addWaitAdvice(
  ctx: VaultContext,
  {
    file,
    waits = [],
    advice = [],
  }: { file: string; waits?: readonly unknown[] | undefined; advice?: readonly PlanNotice[] },
): readonly PlanNotice[] {
  if (waits.length === 0 || advice.some(({ code }) => code === WAIT_CODE)) return advice;
  return [...advice, buildWaitAdvice(ctx, file)];
}

const findScope = ({ code }: PlanNotice, { protocol }: RecoveredNode) =>
  code === WAIT_CODE ? WAIT_SCOPE : protocol.restore.scopes?.[code];

/** Of what a plan leaves to a person, the items that concern a restored node, and that no step of the run does for it. */
export function selectClosingItems(
  items: readonly PlanNotice[],
  nodes: readonly RecoveredNode[],
  steps: readonly Step[],
): Required<Pick<Recovery, 'after' | 'listSettled'>> {
  const listConcerned = (item: PlanNotice) =>
    nodes.filter((node) => {
      const scope = findScope(item, node);
      if (scope === undefined || !node.parts.some(({ role }) => role === (scope.role ?? role))) return false;
      return !steps.some(({ id }) => id === `${scope.settledBy}-${node.name}`);
    });
  const listScopes = (item: PlanNotice) => nodes.flatMap((node) => findScope(item, node) ?? []);
  const open = items.filter((item) => listScopes(item).length === 0 || listConcerned(item).length > 0);
  const waits = open.filter((item) => listScopes(item).some(({ settledBy }) => settledBy === 'catch-up'));
  const wait = waits.length === 0 ? [] : [waits.map(({ message }) => message).join(' ')];
  const others = open.filter((item) => !waits.includes(item));
  return {
    after: [...wait, ...others.map(({ message }) => message)],
    listSettled: async (run) => {
      for (const node of new Set(waits.flatMap(listConcerned))) if (!(await hasCaughtUp(run, node))) return [];
      return wait;
    },
  };
}

async function hasCaughtUp(run: RunState, node: RecoveredNode): Promise<boolean> {
  const since = run.notes.get(RESTORED_AT);
  if (since === undefined) return false;
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the result then keeps the item that tells a person to check it
  const waits = await tryRead(() => readWaits(run, node, since.getTime()));
  return waits.failure === undefined && waits.value.length > 0 && !waits.value.some(isWaitPending);
}
