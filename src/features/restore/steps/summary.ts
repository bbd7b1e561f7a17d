import { readOrElse } from '#core/errors.ts';
import { formatIsoSeconds } from '#core/names.ts';
import { type DatabasePlan } from '#core/restore/database-plan.ts';
import { COLD_TEST_CAVEAT, hasRunOnColdStorage } from '#core/restore/lazy-loading.ts';
import { type ChosenPart, listRestoredDatabases, listRestoredParts } from '#core/restore/network-plan.ts';
import { listPlannedPeerHelp } from '#core/restore/peer-help.ts';
import { listRdsTargets } from '#core/restore/rds.ts';
import { getTargetForm } from '#core/restore/targets.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { sumNotedBytes } from '#core/sets/noted-bytes.ts';
import { EndReceipt } from '#core/sets/receipts.ts';
import { formatBytes } from '#core/text/format-bytes.ts';
import type { Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { readDocument } from '#vault/logs/documents.ts';
import { readManifest } from '#vault/logs/manifests.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { findNewestPassedDrill } from '#vault/sets/drills.ts';
import { findNewestManifest } from '#vault/sets/newest.ts';
import { formatSeconds, formatTimeAgo } from '../../shared/format.ts';
import type { Recovering } from '../contracts/kind.ts';
import type { PlannedSet, Recovery, StepSource } from '../contracts/recovery.ts';
import type { RecoveredNode } from '../deployment/node.ts';
import {
  describePlannedPart,
  formatPartId,
  LOG_END_NOTE,
  listOtherNodeCautionTexts,
  listSetCautions,
} from '../shared/wording.ts';

export function summarizeRecovery(
  recovering: Recovering,
): Required<Pick<Recovery, 'summary' | 'loses' | 'overview' | 'cleanUp'>> {
  const { source, plan, sets } = recovering;
  const now = source.ctx.clock.now();
  const at = findRestoredTime(recovering);
  const summary =
    plan.node === undefined ? summarizeNetwork(plan, at, now) : sets.flatMap((set) => summarizeNode(set, now, at));
  const isNoted = sets.some((set) => set.plan.isToLogEnd);
  const caution = isNoted || source.options?.points?.at === 'latest' ? [LOG_END_NOTE] : [];
  const helped = listPlannedPeerHelp(sets.map((set) => set.plan));
  const isCoveredByPeers = listRestoredParts(plan).every((part) => helped.has(formatPartId(part)));
  const amount = isCoveredByPeers ? undefined : describeAmountLost(recovering, now);
  const kept = sets.flatMap((set) =>
    listRdsTargets(set.plan).flatMap(([, { replaces }]) => (replaces?.resourceId === undefined ? [] : replaces.keptAs)),
  );
  return {
    summary: [...summary, ...(isNoted ? [] : caution)],
    loses: amount === undefined ? plan.loses : [amount, ...plan.loses],
    overview: [summary[0], `It loses ${amount ?? 'no transaction'}.`, ...caution].join(' '),
    cleanUp: kept.length === 0 ? [] : [adviseDeletion([...new Set(kept)])],
  };
}

const adviseDeletion = (oldDatabases: readonly string[]): string =>
  `When you no longer need the old databases, delete them in RDS, because no stack manages them: ${oldDatabases.join(', ')}.`;

/** `at`: the point in time, for a restore by transaction logs. */
export function summarizeNode({ plan, recoveryPoint }: PlannedSet, now: Date, at?: string): string[] {
  const route = at === undefined ? `from ${plan.set}, taken` : `by its transaction logs, to ${at},`;
  const isKept = plan.components.some(({ target }) => getTargetForm(target).changes === 'databases');
  return [
    `Restore ${plan.node} ${route} ${formatTimeAgo(at ?? recoveryPoint, now)}.${isKept ? ' The old databases are kept.' : ''}`,
  ];
}

function summarizeNetwork(plan: DatabasePlan, time: string | undefined, now: Date): string[] {
  const parts = listRestoredParts(plan);
  const nodes = [...new Set(parts.map(({ node }) => node))].join(', ');
  const sets = [...new Set(parts.flatMap(({ choice }) => (choice.kind === 'set' ? choice.set : [])))];
  const at = time && formatIsoSeconds(Date.parse(time));
  const routes = [
    ...(sets.length === 0 ? [] : [`from ${sets.join(', ')}`]),
    ...(at === undefined ? [] : [`by transaction logs, to ${at}, ${formatTimeAgo(at, now)}`]),
  ];
  return [
    `Restore ${nodes} ${routes.join(', and ')}. The old databases are kept.`,
    ...plan.parts.map((part) => `  ${formatPartId(part)} ${describePlannedPart(part)}`),
    ...listSetCautions(plan),
    ...listOtherNodeCautionTexts(plan),
  ];
}

/** Whether a part gets again what it lacks, from a source that is restored by its log. */
function catchesUp({ plan, nodes }: Recovering, reader: ChosenPart): boolean {
  const laws = nodes.find(({ name }) => name === reader.node)?.protocol.laws ?? [];
  const sources = plan.parts.filter((part) => part !== reader && part.choice.kind === 'time');

  return laws.some(
    ({ lower, upper, withinNode }) =>
      lower.role === reader.role &&
      sources.some(({ role, node }) => role === upper.role && (withinNode !== true || node === reader.node)),
  );
}

/** The restored parts that have changes of the ledger, divided by whether they catch up from the others. */
function groupRestoredParts(recovering: Recovering): Record<'sources' | 'readers', ChosenPart[]> {
  // Identities have no transaction log, so they always come from a backup, but no change of the ledger is in them.
  const withData = listRestoredDatabases(recovering.plan);
  const parts = withData.length === 0 ? listRestoredParts(recovering.plan) : withData;

  const sources = parts.filter((part) => !catchesUp(recovering, part));
  if (sources.length === 0) return { sources: parts, readers: [] };
  return { sources, readers: parts.filter((part) => !sources.includes(part)) };
}

/** The time up to which the logs bring everything back. They may end apart. Undefined if no log is used. */
function findRestoredTime(recovering: Recovering): string | undefined {
  const { sources, readers } = groupRestoredParts(recovering);
  const findEarliest = (parts: readonly ChosenPart[]) =>
    parts
      .flatMap(({ choice }) => (choice.kind === 'time' ? choice.at : []))
      .toSorted((a, b) => Date.parse(a) - Date.parse(b))[0];
  return findEarliest(sources) ?? findEarliest(readers);
}

/** An upper bound, because the node may have stopped earlier, and may get a part again from its network. */
export function describeAmountLost(recovering: Recovering, now: Date): string {
  const { source, sets } = recovering;
  const { sources, readers } = groupRestoredParts(recovering);
  const listTimes = ({ choice }: ChosenPart): number[] => {
    if (choice.kind === 'time') return [Date.parse(choice.at)];
    const own = sets.filter((set) => choice.kind === 'set' && choice.set === set.plan.set);
    return own.map(({ recoveryPoint }) => Date.parse(recoveryPoint));
  };

  const since = Math.min(...sources.flatMap(listTimes), now.getTime());
  const span = formatSeconds(Math.max(0, Math.ceil((now.getTime() - since) / 1000)));
  let amount = `the changes after ${formatIsoSeconds(since)} (${span} so far)`;
  if (source.options?.points?.at === 'latest' && sources.every(({ choice }) => choice.kind === 'time'))
    amount = `at most ${amount}, and none of them if the log reaches the node’s stop, for which the run waits`;

  for (const reader of readers) {
    const at = Math.min(...listTimes(reader));
    if (at < since)
      amount += `. ${formatPartId(reader)} goes back to ${formatIsoSeconds(at)} and catches up, but loses what it has stored for itself since then`;
  }
  return amount;
}

/** A cautious rate for rows and indexes together, until a test has measured one. */
const GUESSED_BYTES_PER_SECOND = 30e6;

/** A line for each node, with the size of its databases and the time that they will take. No fault here stops a restore. */
export async function describeEffort(source: StepSource, nodes: readonly RecoveredNode[]): Promise<string[]> {
  if (source.testFolder !== undefined) return [];
  return mapConcurrent(nodes, (node) =>
    readOrElse(
      () => describeNode(source, node),
      (failure) => `The size of ${node.name} was not checked: ${failure.message}`,
    ),
  );
}

async function describeNode({ ctx, vault }: StepSource, { name, parts, sets }: RecoveredNode): Promise<string> {
  // A restore by the log has no backup of its own.
  const { components = [] } = sets[0]?.manifest ?? (await findNewestManifest(vault, name)) ?? {};
  const bytes = await sumDatabaseBytes(
    vault,
    components.filter((each) => parts.some(({ component }) => component === each.component)),
  );
  const size =
    bytes === 0 ? `The backups of ${name} do not give its size` : `${name} has ${formatBytes(bytes)} to restore`;
  const expect = (seconds: number) =>
    `${size}. Expect about ${formatSeconds(seconds < 120 ? Math.ceil(seconds) : 60 * Math.round(seconds / 60))}`;
  const drill = await findNewestPassedDrill(vault, name, await resolveTrustedKeys(vault, await ctx.readTrustedKeys()));
  if (drill === undefined) {
    if (bytes === 0) return `${size}, and no restore test has measured how long it takes.`;
    return `${expect(bytes / GUESSED_BYTES_PER_SECOND)}: a guess, since no restore test has measured it.`;
  }
  const tested = await readManifest(vault, name, Number(drill.set.split('/')[1]));
  const testedBytes = await sumDatabaseBytes(vault, tested?.value.components ?? []);
  const growth = bytes > 0 && testedBytes > 0 ? bytes / testedBytes : 1;
  const caveat = hasRunOnColdStorage(drill) ? ` ${COLD_TEST_CAVEAT}` : '';
  return `${expect((growth * drill.rtoMilliseconds) / 1000)}, by the restore test of ${drill.endedAt.slice(0, 10)}.${caveat}`;
}

/** 0 if no receipt has noted a size. */
async function sumDatabaseBytes(vault: Vault, components: Manifest['components']): Promise<number> {
  const receipts = await mapConcurrent(components, ({ end }) => readDocument(vault, end.key, EndReceipt));
  return sumNotedBytes(receipts.flatMap((receipt) => receipt?.value ?? []));
}
