import { readSecretValue } from '#aws/secrets/read-secret.ts';
import { ENDED } from '#aws/sets/deployed-captures.ts';
import type { DeployedSource } from '#aws/sets/deployed-source.ts';
import { createDumpTaskSource } from '#aws/sets/dump-captures.ts';
import { createLambdaSource, type LambdaSource, type StoreBytes } from '#aws/sets/lambda-captures.ts';
import { storeCandidateSecretVersion, storeKeyHistoryVersion } from '#aws/sets/secrets-store.ts';
import { createRdsSource } from '#aws/snapshots/captures.ts';
import {
  type CaptureSource,
  type DumpCaptureSource,
  type FetchedSource,
  formatDumpAddress,
  type IdentitiesSource,
  type KeptIdentities,
} from '#core/aws/capture-sources.ts';
import { getIdentitiesSecretName } from '#core/aws/deployed-names.ts';
import { dropFailure, type LedgerholdError, readOrElse } from '#core/errors.ts';
import type { CaptureOrder } from '#core/ports.ts';
import {
  buildSecretNotes,
  getComponentSecretName,
  SecretBeingDeleted,
  SecretKeyUnusable,
  SecretUnusable,
  type StoredSecret,
} from '#core/sets/identities-secret.ts';
import type { Captured } from '#core/sets/receipts.ts';
import { toRdsRef } from '#core/snapshots/snapshots.ts';
import { findKeyHistoryFields } from '#protocols/canton/key-history.ts';
import { addAppStatus } from '#protocols/canton/splice/app-status.ts';
import { captureIdentities, getIdentitiesEndpoint } from '#protocols/canton/splice/identities.ts';
import { fetchScanFacts } from '#protocols/canton/splice/scan.ts';
import { storeAbsentIdentitiesMarker } from '#vault/sets/absent-identities.ts';
import { findNewestManifest } from '#vault/sets/newest.ts';
import type { CaptureDeps } from './deps.ts';
import { captureComponentOverHttp } from './fetched.ts';
import { createCaptureHttp } from './outbound.ts';

export function createCaptureSourceByKind(
  source: CaptureSource | undefined,
  deps: CaptureDeps,
): DeployedSource | undefined {
  if (source === undefined) return undefined;
  if ('elsewhere' in source) return source.elsewhere;
  if ('rds' in source) return createRdsSource(toRdsRef(source.rds), deps);
  if ('dump' in source) return createDumpSource(source.dump, deps);
  if ('keptIdentities' in source) return createAbsentIdentitiesSource(source.keptIdentities, deps);
  if ('fetched' in source) return createHttpCaptureSource(source.fetched, deps);
  const { identities } = source;
  const at = getIdentitiesEndpoint(identities);
  const getSecretId = ({ network, node }: CaptureOrder) => getIdentitiesSecretName(network, node);
  const take = withSecretCopy(deps, getSecretId, (...args) => captureNodeIdentities(identities, deps, ...args));
  return createLambdaSource({ kind: 'identities', at, take }, deps);
}

function createHttpCaptureSource(source: FetchedSource, deps: CaptureDeps): DeployedSource {
  const getSecretId = ({ network, node, component }: CaptureOrder) => getComponentSecretName(network, node, component);
  const take = withSecretCopy(deps, getSecretId, (...args) => captureComponentOverHttp(source, deps, ...args));
  return { ...createLambdaSource({ kind: source.protocol, at: source.at, take }, deps), end: ENDED };
}

function createAbsentIdentitiesSource(source: KeptIdentities, deps: CaptureDeps): DeployedSource {
  const { keptElsewhere, participant } = source;
  const recordIdentitiesKeptElsewhere = async (_store: StoreBytes, order: CaptureOrder) =>
    addNotes(storeAbsentIdentitiesMarker(order, { keptElsewhere }, participant, deps), source, deps, order);
  return createLambdaSource(
    { kind: 'identities', at: `kept elsewhere: ${keptElsewhere}`, take: recordIdentitiesKeptElsewhere },
    deps,
  );
}

function createDumpSource(source: DumpCaptureSource, { place, ecs, clock }: CaptureDeps): DeployedSource {
  const at = formatDumpAddress(source);
  const { database } = source;
  // Without a Fargate placement the source gets no `start`, so the run fails, saying that no Lambda can dump it.
  return place === undefined
    ? { kind: 'postgres', at }
    : createDumpTaskSource({ at, database, placement: place }, { ecs, clock });
}

async function captureNodeIdentities(
  source: IdentitiesSource,
  deps: CaptureDeps,
  store: StoreBytes,
  order: CaptureOrder,
): Promise<Captured> {
  const { clock, secrets } = deps;
  const { url, auth, participant } = source;
  const http = createCaptureHttp(deps, [url, auth.tokenUrl], source.private);
  const { clientSecretArn, ...client } = auth;
  const credentials = { ...client, clientSecret: () => readSecretValue(clientSecretArn, secrets) };
  const calls = { http, now: () => clock.now(), tokens: deps.getTokenCache?.(order) };
  const recordAbsence = (why: LedgerholdError) => storeAbsentIdentitiesMarker(order, why, participant, deps);
  const capture = captureIdentities({ url, auth: credentials, registered: participant }, calls, store, recordAbsence);
  return addNotes(capture, source, deps, order);
}

/** Adds the app's status, and the facts from Scan. */
async function addNotes(
  capture: Promise<Captured>,
  source: IdentitiesSource | KeptIdentities,
  deps: CaptureDeps,
  order: CaptureOrder,
): Promise<Captured> {
  const captured = await addAppStatus(capture, source.url, {
    http: (urls, settings) => createCaptureHttp(deps, urls, source.private, settings),
    probe: deps.findProbe?.(order),
  });
  if (source.scan === undefined) return captured;
  const http = createCaptureHttp(deps, [source.scan], source.private);
  return { ...captured, notes: { ...captured.notes, ...(await fetchScanFacts(source.scan, http)) } };
}

type Take = LambdaSource['take'];

/**
 * Runs a capture and also stores its bytes as a candidate version of a secret. The receipt names the version, and
 * `promote-identities` promotes only that one.
 */
const withSecretCopy =
  (deps: CaptureDeps, getSecretId: (order: CaptureOrder) => string, take: Take): Take =>
  async (store, order) => {
    const { secrets, journal } = deps;
    const secretId = getSecretId(order);
    if (order.component === 'identities') await copyKeyHistory(deps, secretId, order);

    let stored: StoredSecret | undefined;
    const captured = await take(async (bytes, form) => {
      const artifact = await store(bytes, form);
      stored = await storeCandidateSecretVersion(secrets, secretId, order, bytes, artifact).catch((error: unknown) => {
        ignorePermanentSecretError(error);
        journal?.failure('secret not updated', { node: order.node, component: order.component }, error);
        return undefined;
      });
      return artifact;
    }, order);
    return stored === undefined ? captured : { ...captured, notes: { ...captured.notes, ...buildSecretNotes(stored) } };
  };

/**
 * A key is announced after the backup that has it, and by then its download may be off. So the key changes from the
 * previous backup get a version of their own. The vault has them too, and the next backup tries again.
 */
async function copyKeyHistory({ secrets, vault, journal }: CaptureDeps, secretId: string, { node }: CaptureOrder) {
  const copy = async (): Promise<void> => {
    const previous = await findNewestManifest(vault, node);
    const history = previous && findKeyHistoryFields(previous);
    if (history !== undefined) await storeKeyHistoryVersion(secrets, secretId, history);
  };
  await readOrElse(copy, (failure) => journal?.failure('key history not copied', { node }, failure));
}

/** The backup continues without the copy in Secrets Manager, because the vault has the bytes. */
// oxlint-disable-next-line ledgerhold/no-dropped-failure -- the alarm IDENTITY_UNREADABLE reports it
const ignorePermanentSecretError = dropFailure(SecretBeingDeleted, SecretKeyUnusable, SecretUnusable);
