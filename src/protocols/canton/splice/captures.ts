import type { CaptureSource } from '#core/aws/capture-sources.ts';
import type { Captured } from '#core/sets/receipts.ts';
import type { Calls, Fetched, FetchPorts, NodePorts } from '../../contracts/fetched.ts';
import { type Login, toAuthWithLazySecret } from '../../shared/login.ts';
import { addAppStatus } from './app-status.ts';
import { captureIdentities, fetchIdentities, getIdentitiesEndpoint, type IdentitiesApi } from './identities.ts';
import { fetchScanFacts } from './scan.ts';
import type { SpliceNode } from './schema.ts';

/** A validator's identities, captured from the validator or kept elsewhere. */
export function createIdentitiesComponent(node: SpliceNode): Fetched {
  const { identities } = node;
  const isKeptElsewhere = identities.keptElsewhere !== undefined;
  const at = isKeptElsewhere ? `kept elsewhere: ${identities.keptElsewhere}` : getIdentitiesEndpoint(identities);
  return {
    component: 'identities',
    source: { kind: 'identities', at },
    call: isKeptElsewhere ? at : `GET ${at}`,
    onAws: getIdentitiesAwsCaptureSource(node) ?? {
      elsewhere: { kind: 'identities', at: isKeptElsewhere ? at : identities.url },
    },
    capture: (ports) => addAppStatus(captureNodeIdentities(node, ports), identities.url, ports),
    probe: async (ports) => {
      const source = getIdentitiesApiUnlessKeptElsewhere(node, ports);
      if (source === undefined) return;
      (await fetchIdentities(source, { ...ports, http: ports.http(listAllowedOrigins(node)) })).body.fill(0);
    },
  };
}

async function captureNodeIdentities(node: SpliceNode, ports: FetchPorts): Promise<Captured> {
  const participant = node.participant ?? (await ports.readIdentity('participant'));
  const { keptElsewhere } = node.identities;
  if (keptElsewhere !== undefined)
    return withScanNotes(await ports.recordAbsence({ keptElsewhere }, participant), node, ports);
  const source = getIdentitiesApiUnlessKeptElsewhere(node, ports);
  if (source === undefined) throw new Error(`no address is known for the identities of ${node.name}`);
  const captured = await captureIdentities(
    { ...source, registered: participant },
    { http: ports.http(listAllowedOrigins(node)), now: ports.now, signal: ports.signal, tokens: ports.tokens },
    (bytes, { content }) => ports.store(bytes, { name: '.json', content }),
    (why) => ports.recordAbsence(why, participant),
  );
  return withScanNotes(captured, node, ports);
}

/** Adds the network's migration id and synchronizer to the capture's notes, if the config has a Splice Scan URL. */
async function withScanNotes(captured: Captured, { scan }: SpliceNode, { http, signal }: Calls): Promise<Captured> {
  if (scan === undefined) return captured;
  return { ...captured, notes: { ...captured.notes, ...(await fetchScanFacts(scan, http([scan]), signal)) } };
}

/** Returns the validator API to fetch identities from; undefined if the operator backs them up by other means. */
export function getIdentitiesApiUnlessKeptElsewhere(
  { identities, participant }: SpliceNode,
  { secret }: Pick<NodePorts, 'secret'>,
): IdentitiesApi | undefined {
  if (identities.keptElsewhere !== undefined) return undefined;
  const { url, auth } = identities;
  return { url, auth: toAuthWithLazySecret(auth, secret), registered: participant };
}

/** Lists the URLs that a capture of identities may call: the validator and its token server. */
export function listAllowedOrigins({ identities }: SpliceNode): string[] {
  if (identities.keptElsewhere !== undefined) return [];
  const { url, auth } = identities;
  return 'unsafe' in auth ? [url] : [url, auth.tokenUrl];
}

/**
 * Returns the settings for capturing the identities from a Lambda, or undefined if that is impossible. A Lambda needs
 * a secret in Secrets Manager. It may call private addresses, and use plain HTTP, only if the node has a `vpc`.
 */
function getIdentitiesAwsCaptureSource(node: SpliceNode): CaptureSource | undefined {
  const { identities, scan, participant, vpc, components } = node;
  const more = { ...(participant && { participant }), ...(scan && { scan }), ...(vpc && { private: true as const }) };
  // Nothing else backs up a node in RDS. Its Lambda refuses the call and records that, and the snapshots are still taken.
  const isInRds = Object.values(components).some(({ rds, rdsCluster }) => (rds ?? rdsCluster) !== undefined);
  const isCallable = (url: string) => vpc !== undefined || isInRds || url.startsWith('https:');
  if (scan !== undefined && !isCallable(scan)) return undefined;
  if (identities.keptElsewhere !== undefined) {
    const { keptElsewhere, url } = identities;
    return { keptIdentities: { keptElsewhere, ...(url && { url }), ...more } };
  }
  const auth = toLambdaAuthIfSecretHasArn(identities.auth);
  if (auth === undefined || ![identities.url, auth.tokenUrl].every(isCallable)) return undefined;
  return { identities: { url: identities.url, auth, ...more } };
}

function toLambdaAuthIfSecretHasArn(auth: Login) {
  if ('unsafe' in auth) return undefined;
  const { tokenUrl, clientId, audience, scope } = auth;
  const { secretsManager: arn } = 'privateKey' in auth ? auth.privateKey : auth.clientSecret;
  if (arn?.startsWith('arn:') !== true) return undefined;
  return {
    tokenUrl,
    clientId,
    clientSecretArn: arn,
    // Leave out defaults, because a Lambda's environment is small.
    ...(auth.method !== 'client_secret_post' && { method: auth.method }),
    ...('privateKey' in auth && auth.keyId !== undefined && { keyId: auth.keyId }),
    ...(audience && { audience }),
    ...(scope && { scope }),
  };
}
