import type { Captured } from '../../core/sets/receipts.ts';
import type { CaptureSource } from '../../core/snapshots/capture-sources.ts';
import type { Calls, Fetched, FetchPorts, NodePorts } from '../fetched.ts';
import { authOf, type Login } from '../login.ts';
import { captureIdentities, type IdentitiesSource, identitiesEndpoint } from './identities.ts';
import { scanFacts } from './scan.ts';
import type { SpliceNode } from './schema.ts';

/** A validator's identities, captured from the validator or kept elsewhere. */
export function identitiesOf(node: SpliceNode): Fetched {
  const { identities } = node;
  const kept = identities.keptElsewhere !== undefined;
  const at = kept ? `kept elsewhere: ${identities.keptElsewhere}` : identitiesEndpoint(identities);
  return {
    component: 'identities',
    source: { kind: 'identities', at },
    call: kept ? at : `GET ${at}`,
    onAws: identitiesOnAws(node) ?? {
      elsewhere: { kind: 'identities', at: kept ? at : identities.url },
    },
    capture: (ports) => capture(node, ports),
  };
}

async function capture(node: SpliceNode, ports: FetchPorts): Promise<Captured> {
  const participant = node.participant ?? (await ports.identityIn('participant'));
  const { keptElsewhere } = node.identities;
  if (keptElsewhere !== undefined) return withScan(await ports.without({ keptElsewhere }, participant), node, ports);
  const source = identitiesSource(node, ports);
  if (source === undefined) throw new Error(`no address is known for the identities of ${node.name}`);
  const captured = await captureIdentities(
    { ...source, registered: participant },
    { http: ports.http(originsOf(node)), now: ports.now, signal: ports.signal },
    (bytes, { content }) => ports.store(bytes, { name: '.json', content }),
    (why) => ports.without(why, participant),
  );
  return withScan(captured, node, ports);
}

/** Adds facts about the network at the time of the set, if the config has a Scan. */
async function withScan(captured: Captured, { scan }: SpliceNode, { http, signal }: Calls): Promise<Captured> {
  if (scan === undefined) return captured;
  return { ...captured, notes: { ...captured.notes, ...(await scanFacts(scan, http([scan]), signal)) } };
}

/** Undefined if the identities are kept elsewhere. */
export function identitiesSource(
  { identities, participant }: SpliceNode,
  { secret }: Pick<NodePorts, 'secret'>,
): IdentitiesSource | undefined {
  if (identities.keptElsewhere !== undefined) return undefined;
  const { url, auth } = identities;
  return { url, auth: authOf(auth, secret), registered: participant };
}

/** The only addresses that a capture of identities may call. */
export function originsOf({ identities }: SpliceNode): string[] {
  if (identities.keptElsewhere !== undefined) return [];
  const { url, auth } = identities;
  return 'unsafe' in auth ? [url] : [url, auth.tokenUrl];
}

/**
 * How a Lambda captures a node's identities: over HTTPS, with a secret from Secrets Manager, and at private addresses
 * if the node is in a private network. Undefined if a Lambda cannot do it.
 */
function identitiesOnAws({ identities, scan, participant, vpc }: SpliceNode): CaptureSource | undefined {
  const more = { ...(participant && { participant }), ...(scan && { scan }), ...(vpc && { private: true as const }) };
  const isHttps = (url: string) => url.startsWith('https:');
  if (scan !== undefined && !isHttps(scan)) return undefined;
  const { keptElsewhere } = identities;
  if (keptElsewhere !== undefined) return { keptIdentities: { keptElsewhere, ...more } };
  const auth = authOnAws(identities.auth);
  if (auth === undefined || ![identities.url, auth.tokenUrl].every(isHttps)) return undefined;
  return { identities: { url: identities.url, auth, ...more } };
}

function authOnAws(auth: Login) {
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
