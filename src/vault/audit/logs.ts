/** The records that Ledgerhold never deletes, and a compact memory of them that needs no versions. */

import { hasNumber, joinRanges, type Loss, type Tally } from '#core/audit/audit.ts';
import type { StoredObject } from '#core/vault.ts';
import { isVaultKey } from '../files/uncited.ts';
import { isKeyOfKind, parseKey, RUN_KINDS } from '../layout/parse-key.ts';

/** What a sweep or a command removes, and what only coordinates. */
const DISPENSABLE_FOLDERS = ['begun', 'canary', 'forks', 'leases', 'lightning', 'plans', 'renewals', 'states'];

export function isPermanentKey(key: string): boolean {
  const { folder, kind } = parseKey(key);
  const expiresWithBackup = kind === 'chunk' || (RUN_KINDS.includes(kind) && kind !== 'receipt');
  const isDispensable = DISPENSABLE_FOLDERS.includes(folder) || kind === 'summary' || kind === 'ledger file';

  return !expiresWithBackup && !isDispensable && isVaultKey(key);
}

const BLOCKS = /^(chain\/[^/]+\/(?:records\/)?)[^/]+-block-(\d+)-(\d+)/;
const NUMBERED = /^(.+\/)(\d{8})(\.json|-[0-9a-f]{64}\.sig)$/;

const isSingleRecord = (key: string): boolean =>
  isKeyOfKind(key, 'format', 'genesis', 'accepted gap') ||
  ['configs', 'keys', 'ledgers', 'reports'].includes(parseKey(key).folder);

/** A record's log, and its numbers there. `#` stands for the number. Receipts and the evidence are not remembered. */
export function locateInLog(key: string): { log: string; from: number; to: number } | undefined {
  if (isSingleRecord(key)) return { log: key, from: 0, to: 0 };
  const [, chain, start, end] = BLOCKS.exec(key) ?? [];
  if (chain !== undefined) return { log: `${chain}*-block-#-*`, from: Number(start), to: Number(end) };
  const [, folder, n, suffix] = NUMBERED.exec(key) ?? [];
  if (folder === undefined) return undefined;
  return { log: `${folder}#${suffix === '.json' ? suffix : '-*.sig'}`, from: Number(n), to: Number(n) };
}

/** Junk with the names of records must not make the audit's own record too large to read. */
const MAX_LOGS = 10_000;
const MAX_NAME_LENGTH = 200;

export function addToTally(logs: Map<string, Tally>, known: Record<string, Tally>, { key, size }: StoredObject): void {
  const place = locateInLog(key);
  if (place === undefined) return;
  const { log, from, to } = place;
  if (known[log] === undefined && (logs.size >= MAX_LOGS || log.length > MAX_NAME_LENGTH)) return;
  const tally = logs.get(log) ?? { numbers: [], bytes: 0, knownBytes: 0 };
  logs.set(log, tally);
  const last = tally.numbers.at(-1);
  if (last !== undefined && from === last[1] + 1) last[1] = to;
  else if (last === undefined || from < last[0] || to > last[1]) tally.numbers.push([from, to]);
  // A writer that loses the race for a number leaves another signature.
  const bytes = log.endsWith('*.sig') ? 0 : size;
  tally.bytes += bytes;
  if (hasNumber(known[log]?.numbers, from)) tally.knownBytes += bytes;
}

/** Compares a log with the audit before. Of consecutive missing records, it names the first. */
export function compareTallies(log: string, before: Tally, now: Tally | undefined): Loss[] {
  const present = joinRanges(now?.numbers ?? []);
  const starts = [...before.numbers.map(([from]) => from), ...present.map(([, to]) => to + 1)];
  const missing = new Set(starts.filter((n) => hasNumber(before.numbers, n) && !hasNumber(present, n)));
  const isOfBlocks = log.includes('*-block-');
  const getKey = (n: number) => log.replace('#', String(n).padStart(isOfBlocks ? 0 : 8, '0'));
  if (missing.size > 0) return Array.from(missing, (n) => ({ code: 'RECORD_MISSING', key: getKey(n) }));
  const growth = (now?.knownBytes ?? 0) - before.bytes;
  // A reorganisation adds files for blocks that are stored already.
  return growth === 0 || (growth > 0 && isOfBlocks) ? [] : [{ code: 'RECORD_CHANGED', key: log.replace('#', '*') }];
}
