import type { CaptureSource } from '#core/aws/capture-sources.ts';
import type { Captured } from '#core/sets/receipts.ts';
import type { Fetched, FetchPorts } from '../../contracts/fetched.ts';
import { addAppStatus } from '../splice/app-status.ts';
import { getIdentitiesApiUnlessKeptElsewhere, createIdentitiesComponent as ofValidator } from '../splice/captures.ts';
import { captureSvIdentities, fetchSvIdentities, getSvIdentitiesEndpoint } from './identities.ts';
import type { SvNode } from './schema.ts';

/** The identities of a super validator's nodes, captured from the SV app or kept elsewhere. */
export function createSvIdentitiesComponent(node: SvNode): Fetched {
  const { identities } = node;
  const validatorComponent = ofValidator(node);
  if (identities.keptElsewhere !== undefined) return validatorComponent;
  const at = getSvIdentitiesEndpoint(identities);
  return {
    component: 'identities',
    source: { kind: 'identities', at },
    call: `GET ${at}`,
    onAws: toSuperValidatorAwsCaptureSource(validatorComponent.onAws, at),
    capture: (ports) => addAppStatus(captureNodeIdentities(node, ports), identities.url, ports),
    probe: async (ports) => {
      const source = getIdentitiesApiUnlessKeptElsewhere(node, ports);
      if (source !== undefined) (await fetchSvIdentities(source, ports)).body.fill(0);
    },
  };
}

async function captureNodeIdentities(node: SvNode, ports: FetchPorts): Promise<Captured> {
  const source = getIdentitiesApiUnlessKeptElsewhere(node, ports);
  if (source === undefined) throw new Error(`no address is known for the identities of ${node.name}`);
  const registered = node.participant ?? (await ports.readIdentity('participant'));
  return captureSvIdentities({ ...source, registered, scan: node.scan }, ports);
}

/** Converts a validator's Lambda settings for a super validator, which differs only in the endpoint. */
function toSuperValidatorAwsCaptureSource(validatorSource: CaptureSource, identitiesLocation: string): CaptureSource {
  if (!('identities' in validatorSource)) return { elsewhere: { kind: 'identities', at: identitiesLocation } };
  const { url, auth, participant, scan, private: isPrivate } = validatorSource.identities;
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
