import { sortNewestFirst } from '#core/decision/clock.ts';
import type { NodeFacts, Standstill } from '#core/decision/facts.ts';
import { isYoungerThan } from '#core/decision/rules/needed.ts';
import { listData } from '#core/kinds/kinds.ts';
import { formatSetId, Instant } from '#core/names.ts';
import { type CaptureRead, findFirstStuckBackup } from '#core/retention/standstill.ts';
import { isExtraBackup } from '#core/sets/extra-backup.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { PROBE_NOTE } from '#core/sets/probed.ts';
import { EndReceipt } from '#core/sets/receipts.ts';
import { keepsAll, type PeriodNames, type RetentionPolicy } from '#core/sets/retention-policy.ts';
import type { Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { readIfCited } from '../logs/documents.ts';

interface PeriodRequest {
  readonly vault: Vault;
  readonly keep: RetentionPolicy;
  readonly calendar: PeriodNames;
}

/**
 * When the first capture began. The seal stands for it if no rule asks, or if the run began and ended in one month.
 * Undefined if a receipt is missing or has changed.
 */
export async function readDataTime(
  { vault, keep, calendar }: PeriodRequest,
  manifest: Manifest,
): Promise<string | undefined> {
  const { slot, sealedAt, components, facts } = manifest;
  if ((keep.monthly === undefined && keep.yearly === undefined) || isExtraBackup(manifest)) return sealedAt;

  const getMonth = (instant: string) => calendar.formatDay(instant).slice(0, 7);
  const isImported = components.some(({ component }) => facts[`${component}.imported`] !== undefined);
  if (!isImported && Instant.safeParse(slot).success && getMonth(slot) === getMonth(sealedAt)) return sealedAt;

  const receipts = await mapConcurrent(components, ({ end }) => readIfCited(vault, end, EndReceipt));
  if (receipts.includes(undefined)) return undefined;

  const starts = receipts.flatMap((receipt) => receipt?.startedAt ?? []);
  return starts.reduce<string>((first, each) => (Date.parse(each) < Date.parse(first) ? each : first), sealedAt);
}

/** An RDS snapshot has a position only if the probe has read one, and its manifest shows that. */
async function readCapture(vault: Vault, manifest: Manifest, name: string): Promise<CaptureRead> {
  const isInRds = listData(manifest, 'aws').some(({ component }) => component === name);
  if (isInRds && manifest.facts[`${name}.${PROBE_NOTE.readAt}`] === undefined) return undefined;
  const component = manifest.components.find((each) => each.component === name);
  if (component === undefined) return undefined;

  const receipt = await readIfCited(vault, component.end, EndReceipt);
  return receipt === undefined ? 'unreadable' : { ...receipt, seq: manifest.seq };
}

/** Finds the participants that stand still, among the backups that are young enough to restore. */
export async function readStandstills(
  vault: Vault,
  manifests: readonly Manifest[],
  { policy, now, maxAgeHours = 0 }: Pick<NodeFacts, 'policy' | 'now' | 'maxAgeHours'>,
): Promise<Standstill[]> {
  const restorable = sortNewestFirst(manifests).filter((manifest) => isYoungerThan(maxAgeHours, manifest, now));
  const [newest] = restorable;
  if (newest === undefined || keepsAll(policy)) return [];

  const standstills: Standstill[] = [];
  for (const { component } of newest.components.filter(({ role }) => role === 'participant')) {
    const seq = await findFirstStuckBackup(restorable.map((each) => () => readCapture(vault, each, component)));
    if (seq !== undefined) standstills.push({ component, seq, since: formatSetId(newest.node, seq) });
  }

  return standstills;
}
