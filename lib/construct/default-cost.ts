import { countDeployedResources } from '#config/aws/deployed.ts';
import { getDrilledNodes } from '#config/aws/drilled-nodes.ts';
import { planProbe } from '#config/aws/probes.ts';
import { isSetNode } from '#config/order.ts';
import type { Config } from '#config/schema.ts';
import { COST_ASSUMPTIONS, estimateDrillCosts, estimateProbeCosts } from '#core/cost/cost.ts';
import { sum } from '#core/cost/month.ts';
import { getRegionPrices } from '#core/cost/prices.ts';
import { formatShortList } from '#core/text/format-list.ts';

/** CDK's default size of an instance. A test's storage costs 3 cents for this, so the real size hardly matters. */
const ASSUMED_GIBIBYTES = 100;

/** One line with the monthly cost of the default probes, and of the tests if `hasTests`. Undefined without either. */
export function describeDefaultCost(config: Config, hasTests: boolean, isRegionKnown: boolean): string | undefined {
  const { aws, network } = config;
  const nodes = config.nodes.filter(isSetNode);
  const probes = nodes.flatMap((node) => planProbe(network, node) ?? []).filter(({ isAutomatic }) => isAutomatic);
  const testedNames = hasTests ? getDrilledNodes(config).map(({ node }) => node) : [];
  if (aws === undefined || probes.length + testedNames.length === 0) return undefined;

  const { prices, region } = getRegionPrices(aws.region);
  const basis = isRegionKnown && region === aws.region ? '' : ` at the prices of ${region}`;
  const tests = nodes
    .filter(({ name }) => testedNames.includes(name))
    .map(({ components }) => {
      const servers = new Set(Object.values(components).flatMap(({ rds, rdsCluster }) => rds ?? rdsCluster ?? []));
      return { drillDays: aws.drills?.every, snapshotGibibytes: [...servers].map(() => ASSUMED_GIBIBYTES) };
    });
  const logins = probes.map(({ probed }) => ({ probedDatabases: probed.databases.length }));
  const runs = sum(
    [...estimateDrillCosts(tests, prices), ...estimateProbeCosts(logins, prices)],
    ({ dollars }) => dollars,
  );

  const all = countDeployedResources(config);
  const others = hasTests ? countDeployedResources({ ...config, aws: { ...aws, drills: undefined } }) : all;
  const watching =
    (all.alarms - others.alarms) * prices.alarmPerMonth + (all.metrics - others.metrics) * prices.metricPerMonth;

  const parts: string[] = [];
  if (probes.length > 0)
    parts.push(`a probe of ${formatShortList(probes.map(({ probed }) => probed.node))} (\`probe: false\` removes it)`);
  if (testedNames.length > 0)
    parts.push(
      `a monthly restore test of ${formatShortList(testedNames)} in a VPC of its own, priced as ${COST_ASSUMPTIONS.drillHours} hours of db.r6g.large for each instance (\`testRestoreEvery: false\` removes it)`,
    );
  return `the defaults cost about $${(runs + watching).toFixed(2)} a month${basis}: ${parts.join(', and ')}`;
}
