import { isBackedUpOnAws } from '#config/aws/capture-sources.ts';
import type { AnyNode } from '#config/nodes.ts';
import { isChainNode } from '#config/order.ts';
import { type CheckFinding, toOkFinding, toUnreadFinding, toWarnFinding } from '#core/checks/results.ts';
import { READ_BACK_LAMBDA } from '#core/cost/read-back-cost.ts';
import { ignoreError, ignoreViolation, tryRead } from '#core/errors.ts';
import { DEFAULT_READ_BACK_BYTES_PER_DAY } from '#core/evidence/due.ts';
import { NO_EVIDENCE } from '#core/evidence/record.ts';
import { adviseBudget } from '#core/read-back/advice.ts';
import { findSufficientBudget } from '#core/read-back/estimate.ts';
import type { ReadLoad } from '#core/read-back/forecast.ts';
import { isReadable, listTrackedBackups, OVERDUE_DAYS } from '#core/read-back/register.ts';
import { formatBytes } from '#core/text/format-bytes.ts';
import { ColdObject } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { UnknownFormat } from '#vault/logs/documents.ts';
import { resolveGivenOrOwnKeys, type Trust } from '#vault/logs/trust.ts';
import { openReadRegister } from '#vault/read-back/coverage.ts';
import { measureChainFiles, measureSets } from '#vault/read-back/load.ts';
import { surveyKeptSets } from '#vault/read-back/survey.ts';
import { getNodeOutlook } from '../../backup/outlook.ts';
import { openRepositoryReader } from '../../shared/evidence/repository-reads.ts';
import type { Check, CheckContext } from '../check.ts';
import { judgeRetrievalFee, measureRetrievalFees } from './retrieval-fees.ts';

export interface MeasuredNode {
  readonly node: AnyNode;
  readonly load: ReadLoad;
}

/** Each node's survey reads its manifests side by side too. */
const NODE_CONCURRENCY = 12;

/** Simulates the coming year from the sizes in the vault, so only `doctor` runs it. */
export const readBackBudgetCheck: Check = {
  id: 'read-back-budget',
  title: 'read-back',
  run: async (ctx) => {
    const { config } = ctx;
    const bytesPerDay = config.readBack?.perDay ?? DEFAULT_READ_BACK_BYTES_PER_DAY;
    if (bytesPerDay === 0) return [toOkFinding('the read-back is turned off, so kept backups stay unread')];

    const read = await tryRead(() => measureNodes(ctx));
    if (read.failure !== undefined) return [toUnreadFinding('the sizes of the backups', read.failure)];

    const measured = read.value;
    const onAws = measured.filter(({ node }) => isBackedUpOnAws(config, node));
    const large = onAws.filter(({ load }) => getNewestBytes(load) > READ_BACK_LAMBDA.bytesPerPass);
    // A large backup occupies whole invocations of the one function.
    const lambdaBytesPerDay = (24 * READ_BACK_LAMBDA.bytesPerPass) / Math.max(1, large.length);

    const judge = (each: MeasuredNode) =>
      judgeNode(ctx, each, bytesPerDay, onAws.includes(each) ? lambdaBytesPerDay : Infinity);
    const fees = await measureRetrievalFees(
      ctx,
      ctx.vault,
      measured.map(({ node }) => node),
    );
    return [...(await mapConcurrent(measured, judge, NODE_CONCURRENCY)), ...fees.map(judgeRetrievalFee)];
  },
};

const getNewestBytes = ({ backups }: ReadLoad): number => backups.first.at(-1)?.bytes ?? 0;

/** The checked nodes and their archives, if they have backups that can be read. */
export async function measureNodes(ctx: CheckContext): Promise<MeasuredNode[]> {
  const names = new Set<string | undefined>([...ctx.setNodes, ...ctx.chains].map(({ name }) => name));
  const nodes = ctx.config.nodes.filter(
    (node) => names.has(node.name) || ('archiveOf' in node && names.has(node.archiveOf)),
  );
  const trust = await resolveGivenOrOwnKeys(ctx.vault, []);

  const measure = async (node: AnyNode): Promise<MeasuredNode[]> => {
    const load = await measureNode(ctx, node, trust)
      .catch(ignoreError(ColdObject, UnknownFormat))
      .catch(ignoreViolation);
    return load?.backups.first.some(isReadable) === true ? [{ node, load }] : [];
  };
  return (await mapConcurrent(nodes, measure, NODE_CONCURRENCY)).flat();
}

async function measureNode({ vault, config, clock }: CheckContext, node: AnyNode, trust: Trust): Promise<ReadLoad> {
  const register = await openReadRegister(vault, node.name, { trust }).read();
  const source = { vault, node: node.name, trust, register, evidence: NO_EVIDENCE, now: clock.now() };
  const outlook = getNodeOutlook(config, node);
  if (isChainNode(node)) return measureChainFiles(source, outlook);

  // The second vault has what the read-back last saw there, and will get the first vault's backups.
  const first = await surveyKeptSets(source);
  const copies = new Map(
    [...first.backups, ...listTrackedBackups(register, 'second')].map((each) => [each.from, each]),
  );
  const second = { ...first, backups: [...copies.values()].sort((a, b) => a.from - b.from) };
  return measureSets(source, { first, second }, outlook);
}

async function judgeNode(
  ctx: CheckContext,
  { node, load }: MeasuredNode,
  bytesPerDay: number,
  capacityPerDay: number,
): Promise<CheckFinding> {
  const { config, vault, clock } = ctx;
  const repositories = openRepositoryReader(ctx, config, vault, node.name);
  const listed = await tryRead(async () => repositories?.list());
  if (listed.failure !== undefined)
    return toUnreadFinding(`the size of the repository of ${node.name}`, listed.failure);

  const repositoryBytes = listed.value?.bytes ?? 0;
  const sufficient = findSufficientBudget(load, { bytesPerDay, capacityPerDay, repositoryBytes }, clock.now());

  const budget = `${node.name}: a read-back of ${formatBytes(bytesPerDay)} a day`;
  if (sufficient === bytesPerDay) return toOkFinding(`${budget} leaves no kept backup unread for ${OVERDUE_DAYS} days`);

  const backups = `${load.kind === 'chain' ? 'files' : 'backups'} of ${formatBytes(getNewestBytes(load))}`;
  const data = repositoryBytes > 0 ? `${formatBytes(repositoryBytes)} in pgBackRest` : backups;
  return toWarnFinding(
    'READ_BACK_BUDGET_LOW',
    `${budget} cannot keep up with ${data}: within a year, some will be unread for more than ${OVERDUE_DAYS} days`,
    adviseBudget(sufficient, load.kind, config.secondVault !== undefined),
  );
}
