import { gunzipSync } from 'node:zlib';
import * as z from 'zod';
import { LedgerholdError, tryOrUndefined } from '#core/errors.ts';
import { MAX_NODE_RESPONSE_BYTES } from '#core/parsing/input-limits.ts';
import { tryParseJson } from '#core/parsing/json.ts';
import { getPacer } from '#io/async/pacer.ts';
import { markPushback, readPushback } from '#io/async/pushback.ts';
import { describeAnswer } from '#io/http/gateway.ts';
import { RpcUnavailable } from '#io/http/json-rpc-errors.ts';
import type { Calls } from '../../contracts/fetched.ts';
import { systemRetryTiming, withNetworkRetry } from '../../shared/retry.ts';
import { CoinsUnavailable } from '../import/errors.ts';
import { type ImportRecord, readImportRecords } from '../import/records.ts';

const Snapshot = z.object({ acs_snapshot: z.base64() });

/** The limit for this call in Scan's image. */
const RESPONSE_TIMEOUT_MS = 20 * 60_000;
/** In seconds. Together they outlast a short outage. */
const RETRY_DELAYS = [1, 4, 15, 40];
const MAX_UNPACKED_BYTES = 2 ** 30;

/**
 * Returns a function that fetches a party's present contracts with the DSO, and rejects with `CoinsUnavailable`. Scan
 * allows about one call a second, and a faster one waits. Source: `getAcsSnapshot` in `HttpScanHandler.scala`.
 */
export function createScanContractReader(
  scan: string,
  { http, signal }: Calls,
): (party: string) => Promise<ImportRecord[]> {
  const base = `${scan.replace(/\/+$/, '')}/api/scan/v0/acs`;
  const call = http([scan], { totalMs: RESPONSE_TIMEOUT_MS, maxBytes: MAX_NODE_RESPONSE_BYTES });
  const retry = { timing: systemRetryTiming, pacer: getPacer(base), delays: RETRY_DELAYS };

  async function fetchRecords(party: string): Promise<ImportRecord[]> {
    const response = await call(`${base}/${encodeURIComponent(party)}`, { signal });
    const { status, body } = response;
    if (status === 429 || status >= 500)
      throw markPushback(new RpcUnavailable(base, `HTTP ${status}`, status === 429), readPushback(response));
    if (status !== 200) throw new CoinsUnavailable(party, describeAnswer('Scan', response));

    const packed = Buffer.from(Snapshot.safeParse(tryParseJson(body)).data?.acs_snapshot ?? '', 'base64');
    const unpacked = tryOrUndefined(() => gunzipSync(packed, { maxOutputLength: MAX_UNPACKED_BYTES }));
    if (packed.length === 0 || unpacked === undefined)
      throw new CoinsUnavailable(party, 'its answer has an unknown form');
    return Array.fromAsync(readImportRecords([unpacked]));
  }

  return (party) =>
    withNetworkRetry(retry, signal, () => fetchRecords(party)).catch((cause: unknown) => {
      if (cause instanceof CoinsUnavailable || !(cause instanceof LedgerholdError) || signal.aborted) throw cause;
      throw new CoinsUnavailable(party, cause.message, { cause });
    });
}
