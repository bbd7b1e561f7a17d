import type { Readable } from 'node:stream';
import type * as Sdk from '@google-cloud/storage';
import { destroyOnAbort, isWholeObject, type RangeRequest, type RangeResponse } from '#vault/transfer/range-source.ts';

/**
 * Resolves when the headers have arrived. Reading a generation needs no further permission. The SDK's own stream is not
 * used, because it cannot be aborted, and repeats a failed request without a limit.
 */
export async function downloadRange(
  { storage, name }: Sdk.Bucket,
  key: string,
  { from, to, version, signal }: RangeRequest,
): Promise<RangeResponse> {
  const range = isWholeObject({ from, to }) ? {} : { Range: `bytes=${from}-${to - 1}` };
  const { data, status, headers } = await storage.storageTransport.authClient.request<Readable>({
    url: new URL(`/storage/v1/b/${name}/o/${encodeURIComponent(key)}`, storage.apiEndpoint),
    params: { alt: 'media', ...(version !== undefined && { generation: version }) },
    headers: { ...range, 'Cache-Control': 'no-store' },
    responseType: 'stream',
    signal,
  });

  return {
    body: destroyOnAbort(data, signal),
    status,
    contentRange: headers.get('content-range') ?? undefined,
    version: headers.get('x-goog-generation') ?? undefined,
  };
}
