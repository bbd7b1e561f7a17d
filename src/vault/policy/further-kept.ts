import { listData } from '../../core/kinds/kinds.ts';
import { formatSetId, Instant } from '../../core/names.ts';
import type { KeepReason } from '../../core/retention/keep-reasons.ts';
import { findFirstStuckBackup, type ParticipantCapture } from '../../core/retention/standstill.ts';
import { isExtraBackup } from '../../core/sets/extra-backup.ts';
import type { Manifest } from '../../core/sets/manifest.ts';
import { PROBE_NOTE } from '../../core/sets/probed.ts';
import { EndReceipt } from '../../core/sets/receipts.ts';
import { applyPolicy, keepsAll, type PeriodNames, type RetentionPolicy } from '../../core/sets/retention-policy.ts';
import { isInFuture } from '../../core/time/future.ts';
import type { Vault } from '../../core/vault.ts';
import { mapConcurrent } from '../../io/async/map-concurrent.ts';
import { readIfCited } from '../documents.ts';

interface PeriodRequest {
  readonly vault: Vault;
  readonly keep: RetentionPolicy;
  readonly calendar: PeriodNames;
  readonly now: Date;
}

interface FurtherRequest extends PeriodRequest {
  /** The age at which a backup is too old to restore. Without one, a standstill keeps nothing. */
  readonly maxAgeHours: number | undefined;
}

interface WholeBackup {
  readonly manifest: Manifest;
  /** Whether a restore would take it. */
  readonly isSound: boolean;
}

type Kept = readonly [seq: number, reason: KeepReason];

/** The rules that need a backup's receipts. They only add to the backups that the other rules keep. */
export async function listFurtherKept(request: FurtherRequest, backups: readonly WholeBackup[]) {
  if (keepsAll(request.keep)) return new Map<number, KeepReason>();
  const newestFirst = backups.toSorted((a, b) => b.manifest.seq - a.manifest.seq);
  const manifests = newestFirst.map(({ manifest }) => manifest);
  return new Map<number, KeepReason>([
    ...(await listKeptByStandstill(request, manifests)),
    ...(await listKeptByData(request, newestFirst)),
  ]);
}

/** Applies `monthly` and `yearly` by the time of each backup's data. */
export async function listKeptByData(request: PeriodRequest, newestFirst: readonly WholeBackup[]) {
  const { monthly, yearly } = request.keep;
  if (monthly === undefined && yearly === undefined) return [];
  const counted = newestFirst.filter(({ manifest }) => !isExtraBackup(manifest));
  const timed = await mapConcurrent(counted, async (backup) => ({
    ...backup,
    at: await readDataTime(request, backup.manifest),
  }));
  if (timed.every(({ at, manifest }) => at === manifest.sealedAt)) return [];
  const byDataTime = timed
    .filter(({ at }) => !isInFuture(new Date(at), request.now))
    .sort((a, b) => Date.parse(b.at) - Date.parse(a.at));
  const kept = applyPolicy(byDataTime, { monthly, yearly }, request.calendar, {
    getTime: ({ at }) => at,
    pickLast: () => [],
    pickOfPeriod: (all) => [...all.filter(({ isSound }) => isSound), ...all].slice(0, 1),
  });
  return Array.from(kept, ([{ manifest }, reason]) => [manifest.seq, reason] as const);
}

/** When the first capture began. A run that began and ended in one month needs no request: its seal stands for it. */
async function readDataTime({ vault, calendar }: PeriodRequest, manifest: Manifest): Promise<string> {
  const { slot, sealedAt, components, facts } = manifest;
  const getMonth = (instant: string) => calendar.formatDay(instant).slice(0, 7);
  const isImported = components.some(({ component }) => facts[`${component}.imported`] !== undefined);
  if (!isImported && Instant.safeParse(slot).success && getMonth(slot) === getMonth(sealedAt)) return sealedAt;
  const receipts = await mapConcurrent(components, ({ end }) => readIfCited(vault, end, EndReceipt));
  const starts = receipts.flatMap((receipt) => receipt?.startedAt ?? []);
  return starts.reduce<string>((first, each) => (Date.parse(each) < Date.parse(first) ? each : first), sealedAt);
}

/** An RDS snapshot has a position only if the probe has read one, and its manifest shows that. */
async function readCapture(vault: Vault, manifest: Manifest, name: string): Promise<ParticipantCapture | undefined> {
  const isInRds = listData(manifest, 'aws').some(({ component }) => component === name);
  if (isInRds && manifest.facts[`${name}.${PROBE_NOTE.readAt}`] === undefined) return undefined;
  const component = manifest.components.find((each) => each.component === name);
  const receipt = component && (await readIfCited(vault, component.end, EndReceipt));
  return receipt && { ...receipt, seq: manifest.seq };
}

/** Keeps the backups from before a participant's standstill, and the first one of it, by which the next pass finds it. */
async function listKeptByStandstill(request: FurtherRequest, newestFirst: readonly Manifest[]): Promise<Kept[]> {
  const { vault, now, maxAgeHours = 0 } = request;
  const restorable = newestFirst.filter(
    ({ sealedAt }) => now.getTime() - Date.parse(sealedAt) < maxAgeHours * 3_600_000,
  );
  const kept: Kept[] = [];
  const [newest] = restorable;
  if (newest === undefined) return kept;
  for (const { component } of newest.components.filter(({ role }) => role === 'participant')) {
    const first = await findFirstStuckBackup(restorable.map((each) => () => readCapture(vault, each, component)));
    if (first === undefined) continue;
    const reason = { code: 'standstill', component, since: formatSetId(newest.node, first) } as const;
    for (const { seq } of restorable) if (seq <= first) kept.push([seq, reason]);
  }
  return kept;
}
