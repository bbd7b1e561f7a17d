/** The protection that a node in RDS gets without a prop: a probe, and a monthly restore test. */

import { Duration } from 'aws-cdk-lib';
import type { Construct } from 'constructs';
import { lacksProbe } from '#config/aws/probes.ts';
import { findRecoveryEnd } from '#config/aws/recovery-mark.ts';
import { isSetNode } from '#config/order.ts';
import type { Config } from '#config/schema.ts';
import type { Remark } from '../app/remarks.ts';
import { findNetworkParts } from '../network/api-routes.ts';
import { isRegionKnown } from '../network/known-region.ts';
import type { LedgerholdProps, NodeProps, ProbeProps } from '../props.ts';
import { describeDefaultCost } from './default-cost.ts';
import {
  type DefaultProbe,
  FUNCTION_ROUTE,
  listRdsComponents,
  planDefaultProbe,
  reachesLambda,
} from './default-probe.ts';
import { NETWORK_PROPS } from './prop-table.ts';
import { isChain } from './prop-values.ts';

const TEST_EVERY = Duration.days(30);
const TEST_LINE = '`testRestoreEvery: Duration.days(30)`';

/** `chosen`: the props decide, or there is nothing to test. The last two say why the default is off. */
type TestDefault = 'chosen' | 'on' | 'take-over' | 'no route';

export class Defaults {
  /** The given props, with the interval of the restore tests. */
  readonly props: LedgerholdProps;
  readonly #probes = new Map<string, DefaultProbe>();
  readonly #tests: TestDefault;
  readonly #isRegionKnown: boolean;

  /** Sees the routes and endpoints that the app has so far. Throws `PropsInvalid`. */
  constructor(scope: Construct, props: LedgerholdProps, hasAdoptedVault: boolean) {
    this.#isRegionKnown = isRegionKnown(scope);
    const parts = findNetworkParts(scope.node.root);
    const inRds = props.nodes.filter((node): node is NodeProps => !isChain(node) && hasRds(node));
    for (const node of inRds)
      if (node.probe === undefined && node.settings?.['probe'] === undefined)
        this.#probes.set(node.name, planDefaultProbe(node, props, parts));

    const { testRestoreEvery: every, settings } = props;
    const hasTestProps =
      Object(settings?.['aws']).drills !== undefined ||
      Object.entries(NETWORK_PROPS).some(([name, row]) => row.needsTests && Object(props)[name] !== undefined);
    const isRequested = every === true || (every === undefined && hasTestProps);

    if (every !== undefined || isRequested || inRds.every(({ enabled }) => enabled === false)) this.#tests = 'chosen';
    else if (isTakingOver(props, hasAdoptedVault, new Date())) this.#tests = 'take-over';
    else this.#tests = reachesLambda(parts, props) ? 'on' : 'no route';
    this.props = isRequested || this.#tests === 'on' ? { ...props, testRestoreEvery: TEST_EVERY } : props;
  }

  /** Undefined for a config file, whose nodes are not in the props. It must choose for itself. */
  get decisions(): { readonly hasDefaultTests: boolean } | undefined {
    return this.props.nodes.length === 0 ? undefined : { hasDefaultTests: this.#tests === 'on' };
  }

  /** Where a node gets a probe that no prop asks for. */
  findProbe(node: string): ProbeProps | undefined {
    const probe = this.#probes.get(node);
    return probe !== undefined && 'placement' in probe ? probe.placement : undefined;
  }

  /** What the defaults cost, and at most one refusal for all that they cannot protect. */
  listRemarks(config: Config): Remark[] {
    if (this.decisions === undefined) return [];

    const cost = describeDefaultCost(config, this.decisions.hasDefaultTests, this.#isRegionKnown);
    const choices = [...this.#listProbeChoices(config), ...(this.#tests === 'no route' ? [TEST_CHOICE] : [])];
    return [
      ...(cost === undefined ? [] : [{ id: 'ledgerhold:default-cost', text: cost, warns: false }]),
      ...(this.#tests === 'take-over' ? [DURING_TAKE_OVER] : []),
      ...(choices.length === 0
        ? []
        : [{ id: 'ledgerhold:unprotected', text: choices.join('\n'), warns: true, refuses: true }]),
    ];
  }

  #listProbeChoices(config: Config): string[] {
    const declined = this.props.nodes
      .filter((node) => !isChain(node) && (node.probe ?? node.settings?.['probe']) === false)
      .map(({ name }) => name);
    const names: string[] = config.nodes
      .filter(isSetNode)
      .filter((node) => node.enabled && lacksProbe(node) && !declined.includes(node.name))
      .map(({ name }) => name);

    const describeNeeds = (name: string): string => {
      const probe = this.#probes.get(name);
      const needs = probe !== undefined && 'needs' in probe ? probe.needs : [];
      return needs.length === 0 ? '' : ` Also add ${needs.join('; ')}.`;
    };
    return [...Map.groupBy(names, describeNeeds)].map(
      ([needs, nodes]) =>
        `the app does not show where a probe can read the databases of ${nodes.join(', ')}, and without one, the snapshot of an emptied database counts as restorable. Give each of these nodes \`probe: { vpc }\`, with the VPC of its databases.${needs} To accept unchecked snapshots instead, give it \`probe: false\`.`,
    );
  }
}

const hasRds = (node: NodeProps): boolean =>
  listRdsComponents(node).length > 0 ||
  Object.values<object>(Object(node.settings?.['components'])).some((each) =>
    ['rds', 'rdsCluster'].some((key) => key in Object(each)),
  );

/** The tests' VPC may exceed a quota of the other account, and nothing may block a recovery. */
function isTakingOver({ settings }: LedgerholdProps, hasAdoptedVault: boolean, now: Date): boolean {
  const recoveryStarted = settings?.['recoveryStarted'];
  if (typeof recoveryStarted !== 'string') return hasAdoptedVault;
  return findRecoveryEnd({ recoveryStarted }, now) !== undefined;
}

const TEST_CHOICE = `the functions are not known to reach Lambda, so no test restores the RDS snapshots. Set ${TEST_LINE}, and add ${FUNCTION_ROUTE}. To accept untested snapshots instead, set \`testRestoreEvery: false\`.`;

const DURING_TAKE_OVER: Remark = {
  id: 'ledgerhold:untested-take-over',
  text: `during a take-over, no test restores the RDS snapshots. After the recovery, set ${TEST_LINE}.`,
  warns: true,
};
