import type { LambdaConcurrency } from '#aws/account/lambda-concurrency.ts';
import type { AnyNode } from '#config/nodes.ts';
import { isSetNode } from '#config/order.ts';
import type { Config } from '#config/schema.ts';
import { type CheckFinding, toOkFinding, toSkippedFinding, toWarnFinding } from '#core/checks/results.ts';
import { sum } from '#core/cost/month.ts';
import type { AccountCheck } from '../check.ts';

/** Retention takes four nodes at a time. The watchdog, the read-back, the copies and the other schedules take the rest. */
const BACKGROUND_INVOCATIONS = 10;
/** Deliveries to members take up to this share of a small quota. */
const DELIVERY_SHARE = 1 / 3;

/** Lambda's "Concurrent executions". */
const QUOTA_CODE = 'L-B99A9384';
/** Service Quotas may refuse a request that is not above the default of 1,000, even if the account has less. */
const MIN_REQUESTED_QUOTA = 1100;

/** A backup may capture all its databases at once, and each capture waits for an invocation of the probe. */
function countBackupInvocations(node: AnyNode): number {
  if (!isSetNode(node)) return 1;

  const captures = Math.max(1, Object.keys(node.components).length);
  return node.probe === undefined ? captures : 2 * captures;
}

/** Assumes that all backups start together, as they do with the same schedule. */
function estimatePeakInvocations({ nodes, members = [] }: Config): number {
  const scheduled = nodes.filter(({ enabled }) => enabled);
  const own = BACKGROUND_INVOCATIONS + sum(scheduled, countBackupInvocations);
  return members.length === 0 ? own : Math.ceil(own / (1 - DELIVERY_SHARE));
}

function judgeConcurrency({ quota, unreserved }: LambdaConcurrency, needed: number, region: string): CheckFinding {
  const facts = `the account can run ${unreserved} Lambda invocations at once, and this network may need ${needed}`;
  if (unreserved >= needed) return toOkFinding(facts);

  const requested = Math.max(MIN_REQUESTED_QUOTA, quota - unreserved + 2 * needed);
  return toWarnFinding(
    'LAMBDA_QUOTA_LOW',
    `${facts}, so backups may be late or fail`,
    `Request a higher quota: \`aws service-quotas request-service-quota-increase --service-code lambda --quota-code ${QUOTA_CODE} --desired-value ${requested} --region ${region}\`.`,
  );
}

/** A new account may run only 10 invocations at once. This never fails, because the workflows retry throttled steps. */
export const lambdaConcurrencyCheck: AccountCheck = {
  id: 'lambda-concurrency',
  title: 'Lambda quota',
  run: async ({ config }) => {
    if (config.aws === undefined) return [];

    const { region } = config.aws;
    const needed = estimatePeakInvocations(config);
    const { fetchLambdaConcurrency } = await import('#aws/account/lambda-concurrency.ts');
    const found = await fetchLambdaConcurrency(region);
    if (typeof found !== 'string') return [judgeConcurrency(found, needed, region)];

    const remedy = `The check needs lambda:GetAccountSettings. Or confirm in the Lambda console that the unreserved concurrency is at least ${needed}.`;
    return [
      toSkippedFinding('LAMBDA_QUOTA_UNREAD', `not checked: the account’s Lambda concurrency (${found})`, remedy),
    ];
  },
};
