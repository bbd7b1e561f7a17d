import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Need } from './policies.ts';

export const POLICY_ARN = 'arn:aws:organizations::999999999999:policy/o-test/service_control_policy/p-test';
export const REQUEST_ID = 'denied-request';

export class DeniedByOrganization extends Error {}

/** A service control policy that denies one action to one role. */
export function createOrganization() {
  const organization = {
    denied: undefined as Pick<Need, 'role' | 'action'> | undefined,
    /** How many requests it has denied. */
    count: 0,
    assertAllowed(role: string, needs: readonly Omit<Need, 'role'>[]): void {
      const need = needs.find(({ action }) => action === organization.denied?.action);
      if (need === undefined || role !== organization.denied?.role) return;

      organization.count += 1;
      const caller = `arn:aws:sts::111111111111:assumed-role/${role}/session`;
      throw new DeniedByOrganization(
        `User: ${caller} is not authorized to perform: ${need.action} on resource: ${need.resource} with an explicit deny in a service control policy: ${POLICY_ARN}`,
      );
    },
  };
  return organization;
}

/** Answers in the protocol of the request's service. A response to HEAD has no body, and so explains nothing. */
export function writeDenial({ message }: Error, request: IncomingMessage, response: ServerResponse): void {
  const service = /Credential=(?:[^/]+\/){3}([\w-]+)/.exec(request.headers.authorization ?? '')?.[1];
  const send = (status: number, body: string) =>
    void response.writeHead(status, { 'x-amzn-requestid': REQUEST_ID, 'x-amz-request-id': REQUEST_ID }).end(body);
  const toXml = (code: string) => `<Error><Code>${code}</Code><Message>${message}</Message></Error>`;

  if (service === 's3') return send(403, toXml('AccessDenied'));
  if (service === 'ec2') return send(403, `<Response><Errors>${toXml('UnauthorizedOperation')}</Errors></Response>`);
  if (service === 'lambda' || 'x-amz-target' in request.headers)
    return send(service === 'lambda' ? 403 : 400, JSON.stringify({ __type: 'AccessDeniedException', message }));

  send(403, `<ErrorResponse>${toXml('AccessDenied')}</ErrorResponse>`);
}
