import type { ECSClient } from '@aws-sdk/client-ecs';
import type { SecretsManagerClient } from '@aws-sdk/client-secrets-manager';
import { readSecretValue } from '../../src/aws/read-secret.ts';
import { type DeployedSource, ENDED } from '../../src/aws/sets/deployed-captures.ts';
import { type DumpPlace, dumpedInTask } from '../../src/aws/sets/dump-captures.ts';
import { type LambdaStorage, type Store, takenInLambda } from '../../src/aws/sets/lambda-captures.ts';
import { rdsSource } from '../../src/aws/snapshots/captures.ts';
import type { RdsReach } from '../../src/aws/snapshots/source.ts';
import { identitiesSecretName } from '../../src/core/deployed-names.ts';
import type { LedgerholdError } from '../../src/core/errors.ts';
import type { CaptureOrder } from '../../src/core/ports.ts';
import { componentSecretName } from '../../src/core/sets/identities-secret.ts';
import type { Captured } from '../../src/core/sets/receipts.ts';
import {
  type CaptureSource,
  type DumpedDatabase,
  type FetchedSource,
  formatDumpAddress,
  type IdentitiesSource,
  type KeptIdentities,
} from '../../src/core/snapshots/capture-sources.ts';
import { rdsNamed } from '../../src/core/snapshots/snapshots.ts';
import { guardedHttp, type Http, type HttpSettings } from '../../src/io/http.ts';
import type { Outbound } from '../../src/io/http-guard.ts';
import { captureIdentities, identitiesEndpoint } from '../../src/protocols/splice/identities.ts';
import { scanFacts } from '../../src/protocols/splice/scan.ts';
import { captureAbsence } from '../../src/vault/sets/absent-identities.ts';
import { takeFetched } from './fetched.ts';
import { outboundFrom } from './outbound.ts';
import { withSecretCopy } from './secret-copy.ts';

/** What the captures need from the place they are deployed in. */
export interface Reach extends LambdaStorage, RdsReach {
  readonly secrets: SecretsManagerClient;
  /** Default: `guardedHttp`. */
  readonly http?: (outbound: Outbound, settings?: HttpSettings) => Http;
  readonly ecs: ECSClient;
  /** Where the node's dump tasks run. Undefined if it has none. */
  readonly place: DumpPlace | undefined;
}

/** The capture for a configured source. */
export function deployedSource(source: CaptureSource | undefined, reach: Reach): DeployedSource | undefined {
  if (source === undefined) return undefined;
  if ('elsewhere' in source) return source.elsewhere;
  if ('rds' in source) return rdsSource(rdsNamed(source.rds), reach);
  if ('dump' in source) return dumped(source.dump, reach);
  if ('keptIdentities' in source) return keptIdentities(source.keptIdentities, reach);
  if ('fetched' in source) return fetched(source.fetched, reach);
  const { identities } = source;
  const at = identitiesEndpoint(identities);
  const take = async (store: Store, order: CaptureOrder) => {
    const secretId = identitiesSecretName(order.network, order.node);
    return withSecretCopy(secretId, order, reach.secrets, store, (both) =>
      takeIdentities(identities, reach, both, order),
    );
  };
  return takenInLambda({ kind: 'identities', at, take }, reach);
}

function fetched(source: FetchedSource, reach: Reach): DeployedSource {
  const take = async (store: Store, order: CaptureOrder) => {
    const secretId = componentSecretName(order.network, order.node, order.component);
    return withSecretCopy(secretId, order, reach.secrets, store, (both) => takeFetched(source, reach, both, order));
  };
  return { ...takenInLambda({ kind: source.protocol, at: source.at, take }, reach), end: ENDED };
}

function keptIdentities(source: KeptIdentities, reach: Reach): DeployedSource {
  const { keptElsewhere, participant } = source;
  const take = async (_store: Store, order: CaptureOrder) =>
    withScan(await captureAbsence(order, { keptElsewhere }, participant, reach), source, reach);
  return takenInLambda({ kind: 'identities', at: `kept elsewhere: ${keptElsewhere}`, take }, reach);
}

function dumped(source: DumpedDatabase, { place, ecs, clock }: Reach): DeployedSource {
  const at = formatDumpAddress(source);
  const { database } = source;
  // Without `start` the run fails, and says that nothing here can reach this source.
  return place === undefined ? { kind: 'postgres', at } : dumpedInTask({ at, database, place }, { ecs, clock });
}

async function takeIdentities(
  source: IdentitiesSource,
  reach: Reach,
  store: Store,
  order: CaptureOrder,
): Promise<Captured> {
  const { clock, secrets, http: httpTo = guardedHttp } = reach;
  const { url, auth, participant } = source;
  const http = httpTo(outboundFrom([url, auth.tokenUrl], source.private));
  const { clientSecretArn, ...client } = auth;
  const credentials = { ...client, clientSecret: () => readSecretValue(clientSecretArn, secrets) };
  const calls = { http, now: () => clock.now() };
  const without = (why: LedgerholdError) => captureAbsence(order, why, participant, reach);
  const captured = await captureIdentities({ url, auth: credentials, registered: participant }, calls, store, without);
  return withScan(captured, source, reach);
}

async function withScan(
  captured: Captured,
  source: IdentitiesSource | KeptIdentities,
  reach: Reach,
): Promise<Captured> {
  if (source.scan === undefined) return captured;
  const http = (reach.http ?? guardedHttp)(outboundFrom([source.scan], source.private));
  return { ...captured, notes: { ...captured.notes, ...(await scanFacts(source.scan, http)) } };
}
