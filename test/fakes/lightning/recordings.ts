import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { describe } from '@jest/globals';

const fixtures = process.env['LEDGERHOLD_FIXTURES'];

/** A group of tests that needs the recordings. */
export const describeWithLightningRecordings = (name: string, tests: () => void): void =>
  fixtures === undefined ? describe.skip(`${name} (LEDGERHOLD_FIXTURES is not set)`, tests) : describe(name, tests);

const read = (name: string): Buffer => gunzipSync(readFileSync(join(fixtures ?? '', 'lightning', name)));

export interface Request {
  readonly method: string;
  readonly params: { readonly data_version: number; readonly writes: readonly string[] };
  /** As lightningd sent it. */
  readonly raw: string;
}

/** What a real lightningd sent to its plugin, a list for each start. */
export function readRecordedSessions(name: string): Request[][] {
  const byProcess = new Map<number, Request[]>();
  for (const line of read(`${name}.jsonl.gz`).toString().trimEnd().split('\n')) {
    const { pid, raw } = JSON.parse(line) as { readonly pid: number; readonly raw?: string };
    if (raw === undefined) continue;
    const requests = byProcess.get(pid) ?? [];
    byProcess.set(pid, requests);
    requests.push({ ...(JSON.parse(raw) as Request), raw });
  }
  return [...byProcess.values()];
}

/** Reads the real node's database as it was at the end of the recording. */
export const readRecordedDatabase = (name: string): Buffer => read(`${name}.sqlite3.gz`);
