import type { NetworkPlan } from '#core/restore/network-plan.ts';
import type { RestorePlan } from '#core/restore/plan.ts';

/** The plan of a network whose nodes in `plans` are lost. `store` writes a node's plan, and returns its file name. */
export function buildNetworkPlan(plans: readonly RestorePlan[], store: (plan: object) => string): NetworkPlan {
  const [{ createdAt, vault, network }] = plans as [RestorePlan];
  return {
    format: 'ledgerhold/network-restore-plan/1',
    createdAt,
    vault,
    network,
    parts: plans.flatMap(({ node, set, components }) =>
      components.map(({ component, role }) => ({
        node,
        component,
        role,
        lost: true,
        choice: { kind: 'set', set },
        rejected: [],
      })),
    ),
    restores: plans.map((plan) => ({
      file: store({ ...plan, partOf: 'network.json' }),
      node: plan.node,
      set: plan.set,
      sealedAt: plan.sealedAt,
      components: plan.components.map(({ component }) => component),
      usableUntil: createdAt,
      apply: '',
    })),
    check: '',
    stop: [],
    start: [],
    outside: [],
    waits: [],
    loses: [],
    after: [],
    cautions: [],
  };
}
