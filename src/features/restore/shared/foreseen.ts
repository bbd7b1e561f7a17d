import type { NetworkPlan } from '#core/restore/network-plan.ts';
import type { Command, RestorePlan } from '#core/restore/plan.ts';
import { byHand } from '#core/restore/steps.ts';

type Foreseen = NonNullable<NetworkPlan['foreseen']>[number];

/** What no SQL can mend has only comments as its statement. */
export const toSqlDirection = ({ component, what, why, make }: Foreseen, how: string): Command =>
  /^(?!--)/m.test(make)
    ? { run: make, why: `${component} needs ${what}: ${why}. ${how}` }
    : byHand(`${component} needs ${what}`, `${why}. ${make.replaceAll(/\n?^-- /gm, ' ').trim()}`);

/** Merges the preflight items of a network's plans. A statement that several plans have for one server appears once. */
export function mergePreflightItems(plans: readonly RestorePlan[]): NonNullable<NetworkPlan['foreseen']> {
  const seen = new Set<string>();
  return plans.flatMap(({ node, components, foreseen: all = [] }) =>
    all.flatMap((each) => {
      const target = components.find(({ component }) => component === each.component)?.target;
      const server = target !== undefined && 'server' in target ? target.server : '';
      const component = `${node}/${each.component}`;
      const key = JSON.stringify([server, each.when === 'after' && component, each.make]);
      if (seen.has(key)) return [];
      seen.add(key);
      return [{ ...each, component, what: server === '' ? each.what : `${each.what}, on ${server}` }];
    }),
  );
}
