import { getMaxLossSeconds } from '#core/alarms/alarms.ts';
import { type ChainSettings, getChainIntervalSeconds, StoredSettings } from '#core/chain/settings.ts';
import type { Objective } from '#core/reports/loss.ts';
import type { ReportPolicy, RowParts } from '#core/reports/report.ts';
import { listNumberedKeys } from '../access/listing.ts';
import { readScheduleRecords, toDatedSchedule } from '../checks/schedules.ts';
import { getSettingsPrefix } from '../layout/layout.ts';
import { readDocument } from '../logs/documents.ts';
import { findPolicyNode, type ReportedBackup, type ReportedNode, type ReportFacts } from './backups.ts';

const toChainMaxLoss = (settings: ChainSettings): number | null =>
  settings.enabled ? getMaxLossSeconds(getChainIntervalSeconds(settings)) * 1000 : null;

const isPassed = ({ result }: RowParts): boolean => result === 'met' || result === 'not-applicable';

/** A machine can record any schedule for any time, so its node passes only if it also passes by the config's. */
export async function judgeByObjectives(
  facts: ReportFacts,
  node: ReportedNode,
  judge: (objectives: readonly Objective[] | undefined) => RowParts,
): Promise<RowParts> {
  const byRecords = judge(await readObjectives(facts, node));
  const configured = findPolicyNode(facts, node);
  if (configured?.hasMachine !== true || !isPassed(byRecords)) return byRecords;

  const byConfig = judge(guessObjectives(configured, [node.before ?? [], node.inPeriod].flat(), undefined));
  if (isPassed(byConfig)) return byRecords;

  const text = `${byConfig.text} Only the node’s machine states that its schedule was slower or off then.`;
  return { ...byConfig, result: 'unknown', text };
}

/**
 * A node's objectives over time: as its manifests and schedule records have them, until a chain's settings take over.
 * Today's config stands in only for the time before any of these. Undefined if no objective is known for the start of
 * the period, or the chain's settings are damaged.
 */
async function readObjectives(facts: ReportFacts, backups: ReportedNode): Promise<Objective[] | undefined> {
  const { vault, trust, policy, verified, period, now } = facts;
  const { node, before = [], inPeriod } = backups;
  const configured = policy?.nodes.find((each) => each.node === node);
  const trusted = [before, inPeriod].flat().filter(({ status }) => status !== 'violated');
  const recorded = [
    ...trusted.flatMap(({ set }) => (set && toDatedSchedule(set.manifest)) ?? []),
    ...(await readScheduleRecords({ vault, trust, network: verified.network ?? '' }, node, new Date(now))),
  ].sort((a, b) => Date.parse(a.at) - Date.parse(b.at));
  const chain = configured?.chain?.node ?? recorded.at(-1)?.schedule.chain ?? node;
  if (verified.findings.some(({ about }) => about.startsWith(getSettingsPrefix(chain)))) return undefined;
  const settings = await readSettings(facts, chain);

  const dated = recorded.map(({ at, schedule }) => ({
    since: Date.parse(at),
    maxLoss: schedule.enabled ? schedule.maxLossSeconds * 1000 : null,
  }));
  const [first] = dated;
  // A chain's record follows its first run by a moment.
  const older = trusted.filter(({ sealedAt }) => sealedAt < (first?.since ?? Infinity) - RECORD_DELAY_MS);
  const start =
    first !== undefined && older.length === 0
      ? [{ ...first, since: -Infinity }]
      : guessObjectives(configured, older, first);
  const changes = [...start, ...dated]
    .filter(({ since }) => since < (settings[0]?.since ?? Infinity))
    .filter(({ maxLoss }, index, all) => maxLoss !== all[index - 1]?.maxLoss);
  const objectives = [...changes, ...settings];
  return (objectives[0]?.since ?? Infinity) <= period.from ? objectives : undefined;
}

const RECORD_DELAY_MS = 60_000;

/** For backups that record no schedule. If it is off today, it was on at least until its last run. */
function guessObjectives(
  configured: ReportPolicy['nodes'][number] | undefined,
  backups: readonly ReportedBackup[],
  next: Objective | undefined,
): Objective[] {
  if (configured === undefined) return [];
  const { enabled } = configured.chain ?? configured;
  const everySeconds = configured.chain ? getChainIntervalSeconds(configured.chain) : configured.everySeconds;
  const maxLoss = getMaxLossSeconds(everySeconds) * 1000;
  const lastRun = backups.findLast(({ isScheduled }) => isScheduled)?.sealedAt;
  if (enabled || typeof next?.maxLoss === 'number') return [{ since: -Infinity, maxLoss }];
  const off = { since: lastRun ?? -Infinity, maxLoss: null };
  return lastRun === undefined ? [off] : [{ since: -Infinity, maxLoss }, off];
}

async function readSettings({ vault }: ReportFacts, chain: string): Promise<Objective[]> {
  const objectives: Objective[] = [];
  for (const key of await listNumberedKeys(vault, getSettingsPrefix(chain))) {
    const stored = await readDocument(vault, key, StoredSettings);
    if (stored) objectives.push({ since: Date.parse(stored.value.at), maxLoss: toChainMaxLoss(stored.value) });
  }
  return objectives;
}
