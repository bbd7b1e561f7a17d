import type { Captured } from '../../core/sets/receipts.ts';
import type { CaptureSource } from '../../core/snapshots/capture-sources.ts';
import type { Fetched, FetchPorts } from '../fetched.ts';
import { identitiesSource, identitiesOf as ofValidator } from '../splice/captures.ts';
import { captureSvIdentities, svIdentitiesEndpoint } from './identities.ts';
import { asValidator, type SvNode } from './schema.ts';

/** The identities of a super validator's nodes, captured from the SV app or kept elsewhere. */
export function identitiesOf(node: SvNode): Fetched {
  const { identities } = node;
  const kept = ofValidator(asValidator(node));
  if (identities.keptElsewhere !== undefined) return kept;
  const at = svIdentitiesEndpoint(identities);
  return {
    component: 'identities',
    source: { kind: 'identities', at },
    call: `GET ${at}`,
    onAws: onAws(kept.onAws, at),
    capture: (ports) => capture(node, ports),
  };
}

async function capture(node: SvNode, ports: FetchPorts): Promise<Captured> {
  const source = identitiesSource(asValidator(node), ports);
  if (source === undefined) throw new Error(`no address is known for the identities of ${node.name}`);
  const registered = node.participant ?? (await ports.identityIn('participant'));
  return captureSvIdentities({ ...source, registered, scan: node.scan }, ports);
}

/** What a Lambda needs is the same as for a validator, but it calls another endpoint. */
function onAws(source: CaptureSource, at: string): CaptureSource {
  if (!('identities' in source)) return { elsewhere: { kind: 'identities', at } };
  const { url, auth, participant, scan, private: isPrivate } = source.identities;
  const { clientSecretArn: clientSecret, ...client } = auth;
  const settings = { client, ...(participant && { participant }), ...(scan && { scan }) };
  return {
    fetched: {
      protocol: 'splice-sv',
      at: url,
      settings,
      secrets: { clientSecret },
      ...(isPrivate && { private: true }),
    },
  };
}
