import { ChainManifest } from '#core/chain/chain.ts';
import { ignoreError, ignoreViolation } from '#core/errors.ts';
import type { ReadLoad, VaultPolicies } from '#core/read-back/forecast.ts';
import { LONG_KEPT_DAYS } from '#core/read-back/queue.ts';
import { isReadable, type TrackedBackup } from '#core/read-back/register.ts';
import { findPruningWindowHours, type PruningWindows } from '#core/sets/pruning-windows.ts';
import { keepsAll, type RetentionPolicy } from '#core/sets/retention-policy.ts';
import { getAgeSeconds } from '#core/time/age.ts';
import { DAY_MS } from '#core/time/day.ts';
import { DAY_SECONDS } from '#core/time/schedule.ts';
import { ColdObject } from '#core/vault.ts';
import { readChainState } from '../chain/state.ts';
import { getChainManifestKey } from '../layout/layout.ts';
import { readIfIntact, UnknownFormat } from '../logs/documents.ts';
import { readManifestIfIntact } from '../logs/manifests.ts';
import { readPlainHolds } from '../sets/holds.ts';
import type { SurveySource, Surveys } from './survey.ts';

/** What the config says about the future of a node's backups. */
export interface NodeOutlook {
  /** Default: both vaults keep every backup. */
  readonly policies?: VaultPolicies | undefined;
  readonly pruningWindows?: PruningWindows | undefined;
  /** Default: the schedule in the newest manifest, or else the mean interval. */
  readonly everySeconds?: number | undefined;
}

/** Canton's pruning window, for a node that states none. */
const DEFAULT_GAP_HOURS = 30 * 24;
/** A few manual backups in a row are no schedule. */
const MIN_MEASURED_SECONDS = 3600;

const getPolicies = ({ second }: SurveySource, { policies }: NodeOutlook): VaultPolicies =>
  policies ?? { first: {}, second: second && {}, timeZone: 'UTC' };

export async function measureSets(source: SurveySource, surveys: Surveys, outlook: NodeOutlook): Promise<ReadLoad> {
  const { vault, node, now } = source;
  const backups = { first: surveys.first.backups, second: surveys.second?.backups ?? [] };
  const newest = backups.first.at(-1);
  const manifest =
    newest && (await readManifestIfIntact(vault, node, newest.from).catch(ignoreError(ColdObject)))?.value;
  const policies = getPolicies(source, outlook);

  // Retention reports a hold that is damaged or archived. Restores and their tests hold a backup only briefly.
  const holds =
    (await readPlainHolds(vault, node, now).catch(ignoreError(ColdObject, UnknownFormat)).catch(ignoreViolation)) ?? [];
  const longHolds = holds.filter(({ until }) => Date.parse(until) > now.getTime() + LONG_KEPT_DAYS * DAY_MS);

  return {
    kind: 'sets',
    backups,
    held: longHolds.map(({ seq }) => seq),
    policies: { ...policies, second: policies.second && addLifecycle(source, policies.second, backups) },
    everySeconds: outlook.everySeconds ?? manifest?.schedule?.everySeconds ?? measureInterval(backups.first),
    maxGapHours: findPruningWindowHours(outlook.pruningWindows, node, manifest) ?? DEFAULT_GAP_HOURS,
  };
}

function measureInterval(backups: readonly TrackedBackup[]): number {
  const [oldest] = backups;
  const newest = backups.at(-1);
  if (oldest === undefined || newest === undefined || oldest === newest) return DAY_SECONDS;

  return Math.max(MIN_MEASURED_SECONDS, (newest.createdMs - oldest.createdMs) / 1000 / (newest.from - oldest.from));
}

/** If copies expire or turn cold without a policy, the bucket has a lifecycle rule. The oldest copy shows its period. */
function addLifecycle({ register, now }: SurveySource, policy: RetentionPolicy, backups: ReadLoad['backups']) {
  const hasExpired = (register?.second?.expired.length ?? 0) > 0;
  const hasRule = keepsAll(policy) && (hasExpired || backups.second.some(({ storage }) => storage === 'cold'));
  const inFirst = new Set(backups.first.map(({ from }) => from));
  const oldest = backups.second.find((backup) => isReadable(backup) && !inFirst.has(backup.from));
  if (!hasRule || oldest === undefined) return policy;

  return { within: Math.ceil((now.getTime() - oldest.createdMs) / 1000) + DAY_SECONDS };
}

/** A chain counts as files of the mean size, of which each run adds one, and none expires. */
export async function measureChainFiles(source: SurveySource, outlook: NodeOutlook): Promise<ReadLoad> {
  const { files, bytes, last, head } = await readChainState(source.vault, source.node);
  const everySeconds = outlook.everySeconds ?? (await measureRunInterval(source, head?.value));

  const backups = Array.from({ length: files }, (_, index): TrackedBackup => {
    const createdMs = source.now.getTime() - (files - index) * everySeconds * 1000;
    const size = index === files - 1 && last !== undefined ? last.value.file.size : Math.ceil(bytes / files);
    return { from: index, to: index, storage: 'vault', bytes: size, createdMs, sinceMs: createdMs, readMs: undefined };
  });

  const policies = { first: {}, second: getPolicies(source, outlook).second && {}, timeZone: 'UTC' };
  return { kind: 'chain', backups: { first: backups, second: backups }, policies, everySeconds, maxGapHours: Infinity };
}

const MEASURED_RUNS = 20;

async function measureRunInterval({ vault, node }: SurveySource, head: ChainManifest | undefined): Promise<number> {
  if (head === undefined || head.seq <= MEASURED_RUNS) return DAY_SECONDS;

  const earlier = await readIfIntact(vault, getChainManifestKey(node, head.seq - MEASURED_RUNS), ChainManifest);
  if (earlier === undefined) return DAY_SECONDS;
  return Math.max(MIN_MEASURED_SECONDS, getAgeSeconds(earlier.value.sealedAt, new Date(head.sealedAt)) / MEASURED_RUNS);
}
