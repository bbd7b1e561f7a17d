import { GetCallerIdentityCommand } from '@aws-sdk/client-sts';
import { defineError } from '#core/errors.ts';
import { createStsClient } from '../clients/assumed-role.ts';
import { callAws } from '../clients/translate-error.ts';

/** STS does not say whose the credentials are. */
export const CallerUnknown = defineError('CallerUnknown', 'external');

/** A recovery continues without the answer, so a subnet without a route to STS must not delay it for long. */
const TIMEOUT_MS = 10_000;

/** The ARN of the current credentials' user or session. Rejects with a `LedgerholdError`. */
export async function fetchCallerArn(region: string): Promise<string> {
  const toError = ({ reason }: { readonly reason: string }) =>
    new CallerUnknown(`STS does not say who you are: ${reason}`, 'Check that this machine reaches STS.');

  const client = createStsClient(region);
  const ask = () => client.send(new GetCallerIdentityCommand({}), { abortSignal: AbortSignal.timeout(TIMEOUT_MS) });
  const { Arn } = await callAws({ toError }, ask).finally(() => client.destroy());
  if (Arn === undefined) throw toError({ reason: 'its answer has no ARN' });
  return Arn;
}
