import * as z from 'zod';
import type { LedgerApi } from './ledger-api.ts';
import { Synchronizers } from './responses.ts';

const LedgerEnd = z.object({
  synchronizerTimes: z.array(z.object({ synchronizerId: z.string(), recordTime: z.iso.datetime() })).optional(),
});

/** How far a participant has processed a synchronizer, in microseconds since 1970. */
export interface SynchronizerTime {
  readonly source: string;
  readonly value: string;
  readonly isConnected: boolean;
}

/**
 * Returns the time of each connected synchronizer, and of any other that the participant reports. Returns undefined
 * before Canton 3.6, which reports no times. The 3.6.1 release notes promise times only for requested synchronizers.
 */
export async function fetchSynchronizerTimes(api: LedgerApi): Promise<readonly SynchronizerTime[] | undefined> {
  const fetchTimes = async (query: string) =>
    (await api.get(`/v2/state/ledger-end${query}`, LedgerEnd)).synchronizerTimes;
  const { connectedSynchronizers } = await api.get('/v2/state/connected-synchronizers', Synchronizers);
  const connected = new Set(connectedSynchronizers.map(({ synchronizerId }) => synchronizerId));
  const idQuery = [...connected].map((id) => `synchronizer_id=${encodeURIComponent(id)}`).join('&');
  const responses = [await fetchTimes(''), idQuery === '' ? undefined : await fetchTimes(`?${idQuery}`)];
  if (responses.every((times) => times === undefined)) return undefined;
  const times = responses.flatMap((each) => each ?? []);
  const reached = new Map(times.map(({ synchronizerId, recordTime }) => [synchronizerId, Date.parse(recordTime)]));
  return [...new Set([...connected, ...reached.keys()])].map((source) => {
    return { source, value: String((reached.get(source) ?? 0) * 1000), isConnected: connected.has(source) };
  });
}
