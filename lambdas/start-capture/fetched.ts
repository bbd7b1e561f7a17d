import { readSecretValue } from '../../src/aws/read-secret.ts';
import { NotInLambda } from '../../src/aws/sets/deployed-captures.ts';
import type { Store } from '../../src/aws/sets/lambda-captures.ts';
import type { CaptureOrder } from '../../src/core/ports.ts';
import { type Captured, CaptureFailed } from '../../src/core/sets/receipts.ts';
import type { FetchedSource } from '../../src/core/snapshots/capture-sources.ts';
import { guardedHttp } from '../../src/io/http.ts';
import { capturesOnAws } from '../../src/protocols/captures-on-aws.ts';
import { captureAbsence } from '../../src/vault/sets/absent-identities.ts';
import { outboundFrom } from './outbound.ts';
import type { Reach } from './take.ts';

/** Less than the step's own limit (`lib/sets/start-capture.ts`), so that a slow node ends a run by name. */
const MINUTES = 4;

/** Captures a component with its ledger's own code, the same as on one machine. */
export async function takeFetched(
  source: FetchedSource,
  reach: Reach,
  store: Store,
  order: CaptureOrder,
): Promise<Captured> {
  const { clock, secrets, http = guardedHttp } = reach;
  const { component, node } = order;
  const capture = capturesOnAws(source.protocol)[component];
  if (capture === undefined) {
    const remedy = 'Name a component that this ledger can capture on AWS, and deploy the stack again.';
    throw new NotInLambda(`no Lambda can capture ${component} of ${node}, a ${source.protocol} node`, remedy);
  }
  const tooSlow = new AbortController();
  const timer = setTimeout(() => tooSlow.abort(slow(order)), MINUTES * 60_000);
  try {
    return await capture(node, source, {
      http: (urls, settings) => http(outboundFrom(urls, source.private), settings),
      signal: tooSlow.signal,
      now: () => clock.now(),
      secret: ({ secretsManager = '' }) => readSecretValue(secretsManager, secrets),
      store,
      // A Lambda reaches no database.
      identityIn: async () => undefined,
      without: (why, identity) => captureAbsence(order, why, identity, reach),
    });
  } finally {
    clearTimeout(timer);
  }
}

const slow = ({ component, node }: CaptureOrder): CaptureFailed =>
  new CaptureFailed(
    `${node} has not given its ${component} within ${MINUTES} minutes, and a Lambda cannot wait longer`,
    'Run the backup again when the node has less to do, or back it up with `ledgerhold serve` on its own machine.',
  );
