import type { IncomingMessage } from 'node:http';
import { SignatureV4 } from '@smithy/signature-v4';
import { Sha256 } from '#scripts/emulator/sha256.ts';
import type { Credentials } from '../emulators/signed-call.ts';
import { type Loopback, readRequestBody, serve } from '../loopback.ts';
import { BANK_A, type createApiFixture } from './api-fixture.ts';

/** Serves the API's Lambda under `/v1` as API Gateway does. A request that `credentials` have signed is bank-a's. */
export const serveMemberApi = (
  api: Pick<ReturnType<typeof createApiFixture>, 'call'>,
  credentials: Credentials,
  region: string,
): Promise<Loopback> =>
  serve(async (request, response) => {
    const body = await readRequestBody(request);
    const { method = '', url = '' } = request;
    const { status, json } = (await isSigned(request, body, credentials, region))
      ? await api.call(BANK_A, method, url.replace(/^\/v1/, ''), body === '' ? undefined : body)
      : {
          status: 403,
          json: { message: `The signature does not match.\n${String(request.headers['x-amz-security-token'])}` },
        };
    response.writeHead(status).end(JSON.stringify(json));
  });

async function isSigned(
  { method = '', url = '', headers }: IncomingMessage,
  body: string,
  credentials: Credentials,
  region: string,
) {
  const names = /SignedHeaders=([^,]+)/.exec(headers.authorization ?? '')?.[1]?.split(';') ?? [];
  const { pathname: path, searchParams } = new URL(url, 'http://gateway');
  const signingDate = new Date(String(headers['x-amz-date']).replace(/(....)(..)(..)T(..)(..)/, '$1-$2-$3T$4:$5:'));
  const signed = await new SignatureV4({ service: 'execute-api', region, credentials, sha256: Sha256 }).sign(
    {
      method,
      protocol: 'http:',
      hostname: 'gateway',
      path,
      query: Object.fromEntries(searchParams),
      // The digest is computed again from the body that has arrived.
      headers: Object.fromEntries(
        names.filter((name) => name !== 'x-amz-content-sha256').map((name) => [name, String(headers[name])]),
      ),
      body,
    },
    { signingDate },
  );
  return signed.headers['authorization'] === headers.authorization;
}
