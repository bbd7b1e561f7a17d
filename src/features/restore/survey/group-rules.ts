import { isSetNode } from '#config/order.ts';
import type { Context } from '../../shared/context.ts';
import { type LedgerHooks, loadHooksOfAll } from '../../shared/ledger-table.ts';

type Hooks = LedgerHooks['restore'];

/** The rules take the place of the planner's own choice, so only one ledger of a recovery may have them. */
export function findGroupRules(ledgers: readonly Hooks[]): Hooks['groups'] {
  const [rules, other] = ledgers.flatMap(({ groups }) => groups ?? []);
  if (other !== undefined) throw new TypeError('two ledgers of a recovery have rules for groups');
  return rules;
}

/** Without `protocols`, it asks every ledger. */
export const loadGroupRulesOf = async (
  ctx: Pick<Context, 'ledgers'>,
  protocols: readonly string[] | undefined,
): Promise<Hooks['groups']> => findGroupRules(await loadHooksOfAll(ctx.ledgers, 'restore', protocols));

/** A chain is in no group, so its ledger need not be loaded. */
export const listSetProtocols = ({ config }: Pick<Context, 'config'>): string[] =>
  config.nodes.filter(isSetNode).map(({ protocol }) => protocol);

/** The rules for the nodes of the config. */
export const loadGroupRules = (ctx: Context): Promise<Hooks['groups']> => loadGroupRulesOf(ctx, listSetProtocols(ctx));
