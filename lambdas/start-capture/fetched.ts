import { readSecretValue } from '#aws/secrets/read-secret.ts';
import { NotInLambda } from '#aws/sets/deployed-captures.ts';
import type { StoreBytes } from '#aws/sets/lambda-captures.ts';
import type { FetchedSource } from '#core/aws/capture-sources.ts';
import type { CaptureOrder } from '#core/ports.ts';
import { type Captured, CaptureFailed } from '#core/sets/receipts.ts';
import { getAwsCaptures } from '#protocols/captures-on-aws.ts';
import { storeAbsentIdentitiesMarker } from '#vault/sets/absent-identities.ts';
import type { CaptureDeps } from './deps.ts';
import { createCaptureHttp } from './outbound.ts';

/** Shorter than the Lambda's timeout (`lib/sets/start-capture.ts`), so that a slow node causes a named error. */
const TIMEOUT_MINUTES = 4;

/** Captures a component over HTTP with the code specific to its ledger protocol, which self-hosted backups also use. */
export async function captureComponentOverHttp(
  source: FetchedSource,
  deps: CaptureDeps,
  store: StoreBytes,
  order: CaptureOrder,
): Promise<Captured> {
  const { clock, secrets } = deps;
  const { component, node } = order;
  const capture = getAwsCaptures(source.protocol)[component];
  if (capture === undefined) {
    const remedy = 'Name a component that this ledger can back up on AWS, and deploy the stack again.';
    throw new NotInLambda(`no Lambda can back up ${component} of ${node}, a ${source.protocol} node`, remedy);
  }
  const controller = new AbortController();
  const timer = setTimeout(() => controller.abort(createTimeoutError(order)), TIMEOUT_MINUTES * 60_000);
  try {
    return await capture(node, source, {
      http: (urls, settings) => createCaptureHttp(deps, urls, source.private, settings),
      signal: controller.signal,
      probe: deps.findProbe?.(order),
      now: () => clock.now(),
      tokens: deps.getTokenCache?.(order),
      secret: ({ secretsManager = '' }) => readSecretValue(secretsManager, secrets),
      store,
      // This Lambda has no access to the node's databases.
      readIdentity: async () => undefined,
      recordAbsence: (why, identity) => storeAbsentIdentitiesMarker(order, why, identity, deps),
    });
  } finally {
    clearTimeout(timer);
  }
}

const createTimeoutError = ({ component, node }: CaptureOrder): CaptureFailed =>
  new CaptureFailed(
    `${node} has not given its ${component} within ${TIMEOUT_MINUTES} minutes, and a Lambda cannot wait longer`,
    'Run the backup again when the node has less to do, or back it up with `ledgerhold serve` on its own machine.',
  );
