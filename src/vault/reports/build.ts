import { Instant, toInstant } from '#core/names.ts';
import { createTimeFormatter, type Period } from '#core/reports/period.ts';
import {
  buildControl,
  type Control,
  pickWorstResult,
  type Report,
  type ReportPolicy,
  truncateText,
} from '#core/reports/report.ts';
import { assertStoreOfNetwork } from '#core/storage/foreign-vault.ts';
import { memoize } from '#io/async/memoize.ts';
import { createHistoryReader } from '../history/read.ts';
import { parseKey } from '../layout/parse-key.ts';
import { resolveTrustedKeys, toFingerprint } from '../logs/trust.ts';
import { takeInventory } from '../sets/inventory.ts';
import type { OutsideListings } from '../sets/outside.ts';
import { withReadCache } from '../verify/read-cache.ts';
import { listFoundDamage } from '../verify/recorded-damage.ts';
import { type VerifyReport, verifyVault } from '../verify/verify.ts';
import { listKeyAccess } from './access.ts';
import { type ReportedNode, type ReportFacts, readNodeBackups } from './backups.ts';
import { assessEncryption } from './encryption.ts';
import { listEvents } from './events.ts';
import { assessLedgerHistory } from './history.ts';
import { listHoldRows } from './holds.ts';
import { assessIntegrity } from './integrity.ts';
import { assessLocks } from './locks.ts';
import { assessMembers } from './members.ts';
import { assessRestoreTests } from './restore-tests.ts';
import { assessRetention } from './retention.ts';
import { assessRpo } from './rpo.ts';
import { assessSecondCopy } from './second-copy.ts';
import { assessTargets } from './targets.ts';

export interface ReportOptions
  extends Pick<ReportFacts, 'vault' | 'publicKeys' | 'lookupProtocol' | 'signal' | 'policy' | 'period' | 'second'> {
  /** Looks up a node's data outside the vault. Without it, that data is not checked. */
  readonly openListings?: (node: string) => OutsideListings;
  /** Lets the period begin with the vault's first backup, if that is later. */
  readonly skipsTimeBeforeFirstBackup?: boolean;
  readonly now: Date;
  readonly createdBy: string;
}

const PRESENT_CONTROLS: readonly Control['id'][] = ['integrity', 'retention', 'history', 'locks'];

/** Verifies the vault without reading backed-up data, and assesses the period. Rejects if the vault is unreachable. */
export async function buildVaultReport(given: ReportOptions): Promise<Report> {
  const options = { ...given, vault: withReadCache(given.vault, (key) => isReadAgain(key, given.period)) };
  const { vault, publicKeys, lookupProtocol, signal, policy, now } = options;
  const verified = await verifyVault({ vault, publicKeys, lookupProtocol, signal, depth: 'structure' });
  const remedy = 'Name another vault, or the config of that network.';
  if (policy) assertStoreOfNetwork({ name: vault.url, network: verified.network }, policy.network, remedy);
  // Nothing else in a vault of a newer format may be interpreted.
  const isReadable = verified.network !== undefined || !verified.findings.some(({ code }) => code === 'FORMAT_UNKNOWN');
  const trust = await resolveTrustedKeys(vault, publicKeys);
  const takeInventoryOf = memoize((node: string) =>
    takeInventory({
      vault,
      node,
      trust,
      now,
      fileResults: listFoundDamage(verified, node),
      ...options.openListings?.(node),
    }),
  );
  const nodes = isReadable ? await readNodeBackups({ ...options, verified }, takeInventoryOf) : [];
  const period = options.skipsTimeBeforeFirstBackup === true ? skipEmptyStart(options.period, nodes) : options.period;
  const timeZone = policy?.timeZone ?? 'UTC';
  const formatTime = createTimeFormatter(timeZone);
  const facts: ReportFacts = { ...options, period, now: now.getTime(), trust, formatTime, verified, nodes };
  const integrity = await assessIntegrity(facts);
  const retention = await assessRetention(facts);
  const holds = await listHoldRows(facts);
  const withHolds = (control: Control) => buildControl(control, [...control.rows, ...holds]);
  const assessed = [
    retention === undefined ? withHolds(integrity) : integrity,
    await assessRpo(facts),
    await assessEncryption(facts),
    await assessSecondCopy(facts),
    await assessRestoreTests(facts),
    await assessMembers(facts),
    await assessTargets(facts),
    retention && withHolds(retention),
    await assessLedgerHistory(facts, createHistoryReader(vault, takeInventoryOf)),
    await assessLocks(facts),
  ].filter((control) => control !== undefined);
  const controls = assessed.map((control) =>
    control.result === 'not-applicable' && verified.trails.length === 0
      ? { ...control, result: 'unknown' as const, summary: 'the vault has no readable backup' }
      : control,
  );
  // The vault's present state alone says nothing about the period.
  const isAssessed = controls.some(({ id, result }) => !PRESENT_CONTROLS.includes(id) && result === 'met');
  const worst = pickWorstResult(controls);
  const { events, limits } = isReadable ? await listEvents(facts) : { events: [], limits: [] };
  const { access, limits: accessLimits } = await listKeyAccess(facts);
  return {
    format: 'ledgerhold/report/1',
    network: verified.network ?? policy?.network ?? null,
    vault: truncateText(vault.url),
    from: toInstant(new Date(period.from)),
    to: toInstant(new Date(period.to)),
    timeZone,
    createdAt: toInstant(now),
    createdBy: truncateText(options.createdBy),
    trustedKeys: [...new Set(publicKeys.map(toFingerprint))],
    result: worst === 'not-met' || (worst === 'met' && isAssessed) ? worst : 'unknown',
    controls,
    events,
    access,
    limits: [...limits, ...accessLimits, ...listLimits(verified, policy)],
  };
}

/**
 * After verification, the inventory and the controls read all manifests again, and the end receipts and agreements of
 * the period. Those of all years would take too much memory.
 */
function isReadAgain(key: string, { from, to }: Period): boolean {
  const parsed = parseKey(key);
  if (parsed.kind === 'manifest') return true;
  if (parsed.kind !== 'receipt' && parsed.kind !== 'chain run') return false;
  if (key.endsWith('.start.json')) return false;

  // A slot with a name instead of a time may be in the period.
  const { slot } = parsed.attempt;
  return !Instant.safeParse(slot).success || (Date.parse(slot) >= from && Date.parse(slot) < to);
}

function skipEmptyStart(period: Period, nodes: readonly ReportedNode[]): Period {
  const first = Math.min(...nodes.flatMap(({ before, inPeriod }) => (before ?? inPeriod[0])?.sealedAt ?? []));
  return first > period.from && first < period.to ? { ...period, from: first } : period;
}

function listLimits({ claimed, skipped }: VerifyReport, policy: ReportPolicy | undefined): string[] {
  const codes = new Set([...claimed, ...skipped].map(({ code }) => code));
  const limits = [
    'This report read no dump or chain file itself: it relies on the signed records of earlier reads.',
    'A signature shows who made a statement. Dates, encryption and the results of tests are statements of the operator’s machines.',
    'Removal of the newest backups with all their records shows only against an earlier report or `verify --remember`.',
    policy === undefined
      ? 'No config was given, so objectives, the second vault, and nodes without any backup are not known.'
      : 'Backup intervals are those of today’s config, except a chain’s, whose changes the vault records.',
  ];
  if (codes.has('SNAPSHOTS') || codes.has('VOLUMES'))
    limits.push(
      'Snapshots were only looked up in the listings of their services. Their copies in a second account were not.',
    );
  if (codes.has('COPIES'))
    limits.push('Receipts show what was delivered. Only a member can verify what its copy holds now.');
  if (codes.has('LIGHTNING'))
    limits.push('The replication of Core Lightning nodes is not covered: see `ledgerhold lightning status`.');
  return limits;
}
