import { AUDITS_PREFIX, type Audit, AuditRecord, type AuditRole, hasNumber, joinRanges } from '#core/audit/audit.ts';
import { MAX_SEQ, toInstant } from '#core/names.ts';
import type { Signer } from '#core/ports.ts';
import { getVaultId, type Vault, VaultUnavailable } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { listKeys, NEWEST_KEYS } from '../access/listing.ts';
import { getTombstonesPrefix, parseKeyNumber } from '../layout/layout.ts';
import { parseKey } from '../layout/parse-key.ts';
import { readIfIntact } from '../logs/documents.ts';
import { appendToLog } from '../logs/numbered.ts';
import { isSignedByTrustedKey, type Trust } from '../logs/trust.ts';
import { EvidenceBlocked } from '../records/evidence.ts';

export interface AuditPlace {
  readonly vault: Vault;
  readonly role: AuditRole;
  /** With the role `second`. It holds the records, so that they outlive an emptied second vault. */
  readonly firstVault?: Vault | undefined;
}

/** The numbers count down, so that a listing starts with the newest record. */
const getAuditKey = (role: AuditRole, n: number): string =>
  `${AUDITS_PREFIX}${role}/${String(MAX_SEQ - n).padStart(8, '0')}.audit.json`;

async function* listAuditNumbers({ vault, role, firstVault = vault }: AuditPlace): AsyncGenerator<number> {
  for await (const { key } of firstVault.list(`${AUDITS_PREFIX}${role}/`, '', NEWEST_KEYS)) {
    const n = MAX_SEQ - Number(/(\d{8})\.audit\.json$/.exec(key)?.[1]);
    if (key === getAuditKey(role, n)) yield n;
  }
}

/** Newest first. A reader without keys takes any. */
async function* readTrustedRecords(place: AuditPlace, trust: Trust): AsyncGenerator<AuditRecord, void> {
  const { vault, role, firstVault = vault } = place;
  let isBlocked = false;
  for await (const n of listAuditNumbers(place)) {
    isBlocked ||= n === MAX_SEQ;
    const record = await readIfIntact(firstVault, getAuditKey(role, n), AuditRecord);
    if (record?.value.n !== n) continue;
    if (role !== 'own' && trust.size > 0 && !(await isSignedByTrustedKey(firstVault, trust, record))) continue;
    yield isBlocked ? addBlockage(record.value, role) : record.value;
  }
}

/** The newest record that a trusted key has signed. Undefined if this vault was never audited. Takes three requests. */
export async function readAuditRecord(place: AuditPlace, trust: Trust): Promise<AuditRecord | undefined> {
  for await (const record of readTrustedRecords(place, trust))
    return place.role === 'second' && record.vault !== getVaultId(place.vault) ? undefined : record;
  return undefined;
}

/**
 * For the first audit of a second vault at a new address: the last audit of the former one, reduced to the backups that
 * have expired in the first vault. The others are copied again, which may take days. An address that is audited in
 * turn with another continues from its own last audit.
 */
export async function readFormerAudit(place: AuditPlace, trust: Trust): Promise<Audit | undefined> {
  const { firstVault } = place;
  if (firstVault === undefined) return undefined;
  if (await areAuditedInTurn(place, trust)) return readOwnLastAudit(place, trust);

  for await (const { audit } of readTrustedRecords(place, trust)) {
    if (audit === undefined) continue;

    const nodes = await mapConcurrent(Object.entries(audit.nodes), async ([prefix, { stored }]) => {
      const tombstones = await listKeys(firstVault, getTombstonesPrefix(parseKey(prefix).owner ?? ''));
      const onlyThere = tombstones.flatMap((key) => parseKeyNumber(key) ?? []).filter((seq) => hasNumber(stored, seq));
      return [prefix, { head: 0, stored: joinRanges(onlyThere.map((seq) => [seq, seq])) }] as const;
    });
    const { completedAt, policy } = audit;
    return { completedAt, policy, seenUntil: 0, losses: [], logs: {}, nodes: Object.fromEntries(nodes) };
  }
  return undefined;
}

async function readOwnLastAudit(place: AuditPlace, trust: Trust): Promise<Audit | undefined> {
  for await (const { vault, audit } of readTrustedRecords(place, trust))
    if (vault === getVaultId(place.vault) && audit !== undefined) return audit;
  return undefined;
}

/** A day's records, even if an open loss makes them hourly. */
const RECORDS_SEARCHED = 50;

/** Two machines that share a vault may each have a second one. Their records then alternate, and nothing has moved. */
async function areAuditedInTurn(place: AuditPlace, trust: Trust): Promise<boolean> {
  const turns: string[] = [];
  let searched = 0;
  for await (const { vault } of readTrustedRecords(place, trust)) {
    if (vault !== turns.at(-1)) turns.push(vault);
    if (turns.includes(getVaultId(place.vault)) && new Set(turns).size < turns.length) return true;
    if (++searched === RECORDS_SEARCHED) break;
  }
  return false;
}

/** No audit can record that the log is blocked, so the reader adds this failure. */
function addBlockage(record: AuditRecord, role: AuditRole): AuditRecord {
  const { message, remedy } = new EvidenceBlocked(getAuditKey(role, MAX_SEQ));
  return { ...record, failure: { message, remedy, since: record.audit?.completedAt ?? toInstant(new Date(0)) } };
}

export type AuditState = Pick<AuditRecord, 'audit' | 'unfinished' | 'failure'>;

export async function appendAuditRecord(place: AuditPlace, state: AuditState, signer?: Signer): Promise<void> {
  const { vault, role, firstVault = vault } = place;
  const about = { format: 'ledgerhold/audit/1', vault: getVaultId(vault), signer: await signer?.fingerprint() };
  await appendToLog(firstVault, async (put) => {
    const { value: newest = 0 } = await listAuditNumbers(place).next();
    if (newest === MAX_SEQ) throw new EvidenceBlocked(getAuditKey(role, newest));
    await put(getAuditKey(role, newest + 1), AuditRecord.parse({ ...about, ...state, n: newest + 1 }), signer);
  }).catch((error: unknown) => {
    if (!(error instanceof VaultUnavailable)) throw error;
    // A policy that lists the vault's folders may allow every other write.
    const remedy = `${error.remedy} The audit writes to ${AUDITS_PREFIX} in ${firstVault.url}.`;
    throw new VaultUnavailable(error.message, remedy, { cause: error.cause });
  });
}
