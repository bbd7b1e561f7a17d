import type { Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import type { STSClient } from '@aws-sdk/client-sts';
import { SignatureV4 } from '@smithy/signature-v4';
import { REGION } from '#core/aws/partitions.ts';
import { getErrorMessage } from '#core/errors.ts';
import { MemberApiDenied, MemberApiUnreachable, type SendApiRequest } from '#core/members/api-client.ts';
import { tryParseJson } from '#core/parsing/json.ts';
import { createStsClient } from '../clients/assumed-role.ts';

const REGION_IN_HOST = new RegExp(`\\.execute-api\\.(${REGION})\\.`);

/** A Lambda's response has at most 6 MB. */
const MAX_RESPONSE_BYTES = 8 * 2 ** 20;
const MAX_RETRIES = 3;
const FIRST_RETRY_DELAY_MS = 200;

/**
 * Sends requests to the members' API, signed with the credentials of the SDK's default chain. The Region comes from the
 * host name, or for a custom domain from the SDK's settings. Follows no redirect.
 */
export function createSignedApiSender(api: URL, signal: AbortSignal): SendApiRequest {
  // This client makes no call: it resolves credentials, Region and proxy as for every other call to AWS.
  const { config } = createStsClient(REGION_IN_HOST.exec(api.hostname)?.[1]);
  const sendOnce: SendApiRequest = async ({ method, path, query, body }) => {
    const signer = await createSigner(config);
    const request = await signer.sign({
      method,
      protocol: api.protocol,
      hostname: api.hostname,
      ...(api.port !== '' && { port: Number(api.port) }),
      path: `${api.pathname.replace(/\/+$/, '')}${path}`,
      query,
      headers: { host: api.host, ...(body !== undefined && { 'content-type': 'application/json' }) },
      body: body === undefined ? undefined : JSON.stringify(body),
    });
    try {
      const { response } = await config.requestHandler.handle(request, { abortSignal: signal });
      return { status: response.statusCode, json: tryParseJson(await readBody(response.body)) };
    } catch (cause) {
      signal.throwIfAborted();
      const remedy = 'Check the URL, the network and the proxy, then run again.';
      throw new MemberApiUnreachable(`${api.origin} is unreachable: ${getErrorMessage(cause)}`, remedy, { cause });
    }
  };
  return async (request) => {
    for (let retries = 0; ; retries += 1) {
      const response = await sendOnce(request);
      // Only reads are repeated: a second registration would count against the daily limit.
      const isTransient = request.method === 'GET' && [429, 502, 503, 504].includes(response.status);
      if (!isTransient || retries === MAX_RETRIES) return response;
      await sleep(FIRST_RETRY_DELAY_MS * 2 ** retries, undefined, { signal });
    }
  };
}

async function createSigner(config: STSClient['config']): Promise<SignatureV4> {
  const region = await config.region().catch((cause: unknown) => {
    throw new MemberApiDenied('the URL does not name the API’s Region', 'Set AWS_REGION to it.', { cause });
  });
  const credentials = await config.credentials().catch((cause: unknown) => {
    const remedy = 'Sign in to your own AWS account: set AWS_PROFILE, or run `aws sso login`.';
    throw new MemberApiDenied(`there are no valid AWS credentials: ${getErrorMessage(cause)}`, remedy, { cause });
  });
  return new SignatureV4({ service: 'execute-api', region, credentials, sha256: config.sha256 });
}

async function readBody(body: Readable): Promise<Uint8Array> {
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of body as AsyncIterable<Buffer>) {
    size += chunk.length;
    if (size > MAX_RESPONSE_BYTES) throw new Error(`its response is longer than ${MAX_RESPONSE_BYTES} bytes`);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}
