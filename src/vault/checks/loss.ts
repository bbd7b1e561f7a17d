import { type Audit, type AuditRecord, type AuditRole, type Loss, listOpenLosses } from '#core/audit/audit.ts';
import type { CheckFinding, CheckInfo } from '#core/checks/results.ts';
import { toFailFinding, toSkippedFinding, toUnknownFinding, toWarnFinding } from '#core/checks/results.ts';
import { LedgerholdError, readOrElse } from '#core/errors.ts';
import { formatIsoSeconds, formatSetId } from '#core/names.ts';
import { quoteShellArg } from '#core/text/shell-quote.ts';
import { DAY_MS } from '#core/time/day.ts';
import type { Vault } from '#core/vault.ts';
import { withTimeLimit } from '#io/async/time-limit.ts';
import { findTimeBefore } from '../access/versions.ts';
import { parseNodeLog } from '../audit/audit.ts';
import type { NodeLog } from '../audit/backups.ts';
import type { KnownBackup } from '../audit/losses.ts';
import { readAuditRecord } from '../audit/records.ts';
import type { AuditPorts } from '../audit/request.ts';
import { auditNow, hasNewestChanged } from '../audit/schedule.ts';
import { parseKey } from '../layout/parse-key.ts';

export const LOSS_CHECK: CheckInfo = {
  id: 'lost-backups',
  title: 'lost backups',
  needs: 'vault',
  alarm: 'VAULT_BEHIND',
};

export interface VaultLosses extends Pick<AuditRecord, 'failure'> {
  readonly vault: Vault;
  readonly role: AuditRole;
  readonly audit?: Audit | undefined;
  /** Of the last audit that was recorded. */
  readonly completedAt?: string | undefined;
  /** Why the newest manifests were not searched. */
  readonly error?: LedgerholdError | undefined;
}

export interface AddressedLosses extends VaultLosses {
  /** With the Region and the endpoint, as `--vault` takes it. */
  readonly address: string;
}

export interface WitnessedBackup extends KnownBackup {
  /** Otherwise this machine remembers it. */
  readonly isInSecond?: true;
}

export interface Losses {
  readonly known: readonly WitnessedBackup[];
  /** The first vault comes first. */
  readonly vaults: readonly AddressedLosses[];
  /** The argument of `--public-key`, if the reader has no config file. */
  readonly publicKey?: string | undefined;
  /** The schedule always runs there, so an audit that is overdue has failed. */
  readonly isOnAws?: boolean;
}

/** For searches that must not hold up their caller. */
export const SEARCH_TIMEOUT_SECONDS = 20;

/**
 * The recorded audit of a vault, or a new one if a loss is open or the newest manifests have changed. So a repair ends
 * the alarm at once. Writes nothing. A failed search of the second vault is the result's `error`.
 */
export async function findCurrentLosses(ports: AuditPorts, nodes: readonly NodeLog[]): Promise<VaultLosses> {
  const { vault, role } = ports;
  const last = await readAuditRecord(ports, ports.trust);
  const recorded = { vault, role, audit: last?.audit, completedAt: last?.audit?.completedAt, failure: last?.failure };
  const isOpen = listOpenLosses(last?.audit, role).length > 0;
  const search = async (signal: AbortSignal | undefined): Promise<VaultLosses> => {
    if (!isOpen && !(await hasNewestChanged(ports, last, nodes))) return recorded;
    return { ...recorded, audit: (await auditNow({ ...ports, signal }, last)).audit };
  };
  if (role === 'first' && !isOpen) return search(ports.signal);
  return withTimeLimit(SEARCH_TIMEOUT_SECONDS, ports.signal, search).catch((error: unknown) => {
    if (!(error instanceof LedgerholdError)) throw error;
    return { ...recorded, error };
  });
}

const ACCEPT = 'If the loss is intended or final, run `ledgerhold catch-up --accept-loss`.';
const ATTACK = 'If nobody can explain this, follow docs/attack.md.';

function adviseRefill({ vault, audit }: VaultLosses): string {
  const refill =
    'What the first vault still has is copied again. If the second vault was moved, copy the other files from its old place (docs/move-vault.md).';
  const inTurn = 'To use two disks in turn, move `secondVault.retention` to `retention`, and accept this loss once.';

  const example = listOpenLosses(audit).find(({ code }) => code === 'BACKUP_LOST' || code === 'RECORD_CHANGED');
  const replace =
    example &&
    `No record is overwritten: if one such as ${example.key} differs from the first vault’s, move it out of the second, and copy the first vault’s to its place.`;

  return [refill, replace ?? [], vault.url.startsWith('file:') ? inTurn : []].flat().join(' ');
}

export async function toLossFindings(losses: Losses, now: Date): Promise<CheckFinding[]> {
  const runs = losses.vaults.flatMap((each) => checkAuditRuns(each, now, losses.isOnAws === true));
  return [...(await describeOpenLosses(losses)), ...runs];
}

/** One finding for each vault with a loss, and one for the backups that this machine remembers. */
export async function describeOpenLosses({ known, vaults, publicKey }: Losses): Promise<CheckFinding<string>[]> {
  const findings: CheckFinding<string>[] = [];
  for (const each of vaults) {
    const open = listOpenLosses(each.audit, each.role);
    if (open.length === 0) continue;
    const { text, verify } = await describeLosses(each, open, publicKey);
    const from = verify === undefined ? '' : ` --from ${quoteShellArg(each.address)}`;
    const repair =
      each.role === 'first'
        ? `\`ledgerhold catch-up${from}\` brings them back${from === '' ? ' from a copy' : ''}.`
        : adviseRefill(each);
    const remedy = `${ATTACK} ${verify === undefined ? '' : `${verify} reads them. `}${repair} ${ACCEPT}`;
    findings.push({ ...toFailFinding('BACKUPS_LOST', text, remedy), nodes: listNodesOfLosses(open) });
  }
  const audited = listOpenLosses(vaults[0]?.audit).map(getNodeName);
  const others = known.filter(({ name }) => !audited.includes(name));
  if (others.length > 0) {
    const ids = formatNames(others.map(({ name, seq }) => formatSetId(name, seq)));
    const witness = others.some(({ isInSecond }) => isInSecond)
      ? 'which it once had'
      : 'which this machine stored there';
    const text = `${vaults[0]?.vault.url} was emptied, or has gone back to an older state: it has lost ${ids}, ${witness}`;
    const remedy = `${ATTACK} Fill it from a copy with \`ledgerhold catch-up\`. ${ACCEPT}`;
    findings.push({ ...toFailFinding('VAULT_WENT_BACK', text, remedy), nodes: others.map(({ name }) => name) });
  }
  return findings;
}

/** The schedulers try again every hour, so a short outage raises no alarm. */
const FAILURE_GRACE_MS = 2 * 3_600_000;

function checkAuditRuns(found: VaultLosses, now: Date, isOnAws: boolean): CheckFinding[] {
  const { vault, role, failure, error, completedAt } = found;
  if (failure !== undefined) {
    const text = `the audit of ${vault.url} has failed since ${failure.since}: ${failure.message}`;
    if (now.getTime() - Date.parse(failure.since) < FAILURE_GRACE_MS)
      return [toSkippedFinding('AUDIT_FAILED', text, failure.remedy)];
    const remedy = `${failure.remedy} Then run \`ledgerhold verify --all\`, or wait an hour for the next attempt.`;
    return [
      {
        ...toUnknownFinding('AUDIT_FAILED', text, remedy),
        alarm: role === 'first' ? 'CHECK_FAILED' : 'SECOND_VAULT_BEHIND',
      },
    ];
  }
  if (error !== undefined)
    return [
      toSkippedFinding(
        'LOSS_SEARCH_FAILED',
        `${vault.url} was not searched for losses: ${error.message}`,
        error.remedy,
      ),
    ];
  if (completedAt === undefined || now.getTime() - Date.parse(completedAt) < 2 * DAY_MS) return [];
  const remedy = `Check ${isOnAws ? 'the log of the function `ReadBack`' : 'that `ledgerhold serve` runs'}, or run \`ledgerhold verify --all\`.`;
  const overdue = toWarnFinding(
    'AUDIT_OVERDUE',
    `${vault.url} was last audited on ${completedAt.slice(0, 10)}`,
    remedy,
  );
  return [isOnAws ? { ...overdue, alarm: 'CHECK_FAILED' } : overdue];
}

const MAX_NAMES = 5;

export const formatNames = (names: readonly string[]): string =>
  `${names.slice(0, MAX_NAMES).join(', ')}${names.length > MAX_NAMES ? ` and ${names.length - MAX_NAMES} more` : ''}`;

const getNodeName = ({ node, key }: Loss): string | undefined => {
  const { folder, owner } = parseKey(key);
  return node ?? (folder === 'sets' || folder === 'chain' ? owner : undefined);
};

const listNodesOfLosses = (losses: readonly Loss[]): string[] => [
  ...new Set(losses.flatMap((loss) => getNodeName(loss) ?? [])),
];

function formatLoss({ code, key, node = '', seq }: Loss): string {
  if (code === 'VAULT_EMPTIED') return `everything of ${node}`;
  if (code === 'HOLD_INCOMPLETE' && seq !== undefined) return `a record of the hold on ${formatSetId(node, seq)}`;
  return code === 'BACKUP_LOST' && seq !== undefined && key.startsWith('sets/') ? formatSetId(node, seq) : key;
}

/** Says what has happened. If the bucket has earlier versions, gives the command that reads it as it was before. */
export async function describeLosses(
  { vault, address, audit }: AddressedLosses,
  losses: readonly Loss[],
  publicKey: string | undefined,
): Promise<{ readonly text: string; readonly verify?: string }> {
  const names = formatNames(losses.map(formatLoss));
  if (losses.every(({ changedAt }) => changedAt === undefined))
    return { text: `files in ${vault.url} are missing or have changed: ${names}` };
  const open = audit?.losses.filter(({ acceptedAt }) => acceptedAt === undefined) ?? [];
  const since = Math.min(...open.map(({ changedAt = Infinity }) => changedAt));
  const days = await readOrElse(
    async () => vault.versions?.readExpiryDays(),
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- this only adds a deadline to a finding that fails
    () => undefined,
  );
  const deadline =
    days === undefined
      ? ''
      : `; from ${formatIsoSeconds(since + days * DAY_MS)} on, a lifecycle rule deletes those that are not locked`;
  const nodes = listNodesOfLosses(losses);
  const what = nodes.length === 0 ? 'records' : `backups of ${formatNames(nodes)}`;
  const stored = Object.keys(audit?.nodes ?? {}).map((prefix) => parseNodeLog(prefix).name);
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- it only refines a time in the advice
  const asOf = await findTimeBefore(vault, [...new Set([...nodes, ...stored])], since).catch(() => new Date(since));
  const before = quoteShellArg(`${address}${address.includes('?') ? '&' : '?'}asOf=${asOf.toISOString()}`);
  return {
    text: `${what} in ${vault.url} were deleted or overwritten at ${formatIsoSeconds(since)}, but the bucket has their earlier versions${deadline}. This concerns ${names}`,
    verify: `\`ledgerhold verify --all --vault ${before}${publicKey === undefined ? '' : ` --public-key ${publicKey}`}\``,
  };
}
