/** When a vault is audited, and what is recorded. */

import { type AuditRecord, isFileLoss, type Loss, listOpenLosses } from '#core/audit/audit.ts';
import { LedgerholdError, readOrElse, runBestEffort } from '#core/errors.ts';
import type { Result } from '#core/evidence/record.ts';
import { toInstant } from '#core/names.ts';
import type { Signer } from '#core/ports.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { findVersions, getVersionTime, hasSameEtag } from '../access/versions.ts';
import { FORMAT_KEY, getPublicKeyObjectKey } from '../layout/layout.ts';
import { readVaultFormat } from '../logs/format.ts';
import { findHeadSeq, getManifestLog } from '../logs/manifest-log.ts';
import { recordResults } from '../records/evidence.ts';
import { type AuditOptions, auditVault, parseNodeLog } from './audit.ts';
import type { NodeLog } from './backups.ts';
import { readAcceptedUntil } from './losses.ts';
import { type AuditState, appendAuditRecord, readAuditRecord, readFormerAudit } from './records.ts';
import type { AuditPorts } from './request.ts';

/** A scheduler looks every hour, so a loss is found within a day. */
export const AUDIT_INTERVAL_MS = 23 * 3_600_000;

/** Audits a vault now, and records nothing. */
export async function auditNow(ports: AuditPorts, last: AuditRecord | undefined, options?: AuditOptions) {
  const { vault, role, firstVault = vault, trust } = ports;
  await ports.assertReachable?.();
  // The first account can write acceptances into the second account's bucket.
  const acceptedUntil = role === 'own' ? 0 : await readAcceptedUntil(firstVault, trust);
  const previous = last?.audit ?? (await readFormerAudit(ports, trust));
  return auditVault({ ...ports, previous, acceptedUntil }, options);
}

/**
 * The quick check: whether one of the newest manifests was deleted or overwritten since the last audit, even if it is
 * back. Takes one listing for each node. With `isFromStart`, it looks at all manifests.
 */
export async function hasNewestChanged(
  { vault }: AuditPorts,
  last: AuditRecord | undefined,
  nodes: readonly NodeLog[] = Object.keys(last?.audit?.nodes ?? {}).map(parseNodeLog),
  isFromStart = false,
): Promise<boolean> {
  const versions = nodes.length === 0 ? undefined : await findVersions(vault);
  if (versions === undefined) return false;
  const changed = await mapConcurrent(nodes, async (node) => {
    const log = getManifestLog(node);
    const prefix = log.getPrefix(node.name);
    const head = isFromStart ? 0 : (last?.audit?.nodes[prefix]?.head ?? (await findHeadSeq(vault, log, node.name)));
    for await (const history of versions.list(prefix, log.getKey(node.name, Math.max(0, head - 1)))) {
      const [current, ...earlier] = history.versions;
      if (current === undefined || getVersionTime(current) < (last?.audit?.seenUntil ?? 0)) continue;
      if (earlier.some((version) => !hasSameEtag(version, current))) return true;
    }
    return false;
  });
  return changed.includes(true);
}

async function isAuditDue(ports: AuditPorts, last: AuditRecord | undefined): Promise<boolean> {
  if (last?.audit === undefined || last.unfinished !== undefined || last.failure !== undefined) return true;
  const age = Math.abs(ports.clock.now().getTime() - Date.parse(last.audit.completedAt));
  return age >= AUDIT_INTERVAL_MS || listOpenLosses(last.audit, ports.role).length > 0 || hasNewestChanged(ports, last);
}

export interface RecordedAuditOptions extends Omit<AuditOptions, 'unfinished'> {
  /** Absent in the second account. */
  readonly signer?: Signer;
  /** Nothing is recorded in a vault of another network. Default: any. */
  readonly network?: string;
  /** Audits from the start, also if it is not due. */
  readonly isForced?: boolean;
}

/**
 * Audits a vault if that is due, and records the result or the failure. Resolves to the recorded state, or to undefined
 * if this signer has stored no backup in the first vault. Rejects if the audit fails.
 */
export async function recordAudit(ports: AuditPorts, options: RecordedAuditOptions): Promise<AuditState | undefined> {
  const { vault, firstVault = vault } = ports;
  const { signer, network, isForced = false } = options;
  const last = await readAuditRecord(ports, ports.trust);
  const isDue =
    isForced ||
    (await readOrElse(
      async () => isAuditDue(ports, last),
      // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the audit is then due, and records the cause
      () => true,
    ));
  if (isDue === false) return last;
  // Nothing is written into an empty place, or by a key that nobody here would trust.
  const ownKey = signer === undefined ? FORMAT_KEY : getPublicKeyObjectKey(await signer.fingerprint());
  if ((await firstVault.stat(ownKey)) === undefined) return undefined;
  if (network !== undefined && (await readVaultFormat(firstVault))?.network !== network) return undefined;
  try {
    const state = await auditNow(ports, last, { ...options, unfinished: isForced ? undefined : last?.unfinished });
    if (signer !== undefined && state.unfinished === undefined) await recordDamage(ports, signer, state.audit?.losses);
    await appendAuditRecord(ports, state, signer);
    return state;
  } catch (error) {
    ports.signal?.throwIfAborted();
    if (error instanceof LedgerholdError) await recordFailure(ports, last, error, signer);
    throw error;
  }
}

/** Only the first failure is recorded, so that its time says for how long no audit has completed. */
async function recordFailure(ports: AuditPorts, last: AuditState | undefined, error: LedgerholdError, signer?: Signer) {
  if (last?.failure !== undefined) return;
  const failure = { message: error.message, remedy: error.remedy, since: toInstant(ports.clock.now()) };
  const state = { audit: last?.audit, unfinished: last?.unfinished, failure };
  // The first vault may be the cause, and the caller reports that.
  await runBestEffort(() => appendAuditRecord(ports, state, signer));
}

async function recordDamage(ports: AuditPorts, signer: Signer, losses: readonly Loss[] = []): Promise<void> {
  const { vault, firstVault } = ports;
  const home = firstVault ?? vault;
  const toResult = ({ code, key, seq }: Loss): Result => {
    const text = `${key} ${code === 'FILE_MISSING' ? 'is missing' : 'has changed'} in ${vault.url}`;
    return { kind: 'damaged', vault: firstVault ? 'second' : 'first', file: key, text, seq };
  };
  for (const [node = '', own] of Map.groupBy(losses.filter(isFileLoss), ({ node }) => node)) {
    const network = (await readVaultFormat(home))?.network ?? '';
    await recordResults({ ...ports, vault: home, network, signer, by: 'audit' }, node, own.map(toResult));
  }
}
