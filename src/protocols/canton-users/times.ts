import * as z from 'zod';
import { Synchronizers } from './answers.ts';
import type { LedgerApi } from './ledger-api.ts';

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
 * Each synchronizer that it is connected to, and others that it names by itself. Undefined before Canton 3.6, which does not say
 * it. The release notes of 3.6.1 promise the times only of synchronizers that are asked for.
 */
export async function synchronizerTimes(api: LedgerApi): Promise<readonly SynchronizerTime[] | undefined> {
  const timesOf = async (query: string) => (await api.get(`/v2/state/ledger-end${query}`, LedgerEnd)).synchronizerTimes;
  const { connectedSynchronizers } = await api.get('/v2/state/connected-synchronizers', Synchronizers);
  const connected = new Set(connectedSynchronizers.map(({ synchronizerId }) => synchronizerId));
  const asked = [...connected].map((id) => `synchronizer_id=${encodeURIComponent(id)}`).join('&');
  const answers = [await timesOf(''), asked === '' ? undefined : await timesOf(`?${asked}`)];
  if (answers.every((times) => times === undefined)) return undefined;
  const times = answers.flatMap((each) => each ?? []);
  const reached = new Map(times.map(({ synchronizerId, recordTime }) => [synchronizerId, Date.parse(recordTime)]));
  return [...new Set([...connected, ...reached.keys()])].map((source) => {
    return { source, value: String((reached.get(source) ?? 0) * 1000), isConnected: connected.has(source) };
  });
}
