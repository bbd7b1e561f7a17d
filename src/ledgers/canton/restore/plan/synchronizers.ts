import type { Decision } from '#core/restore/choose-states.ts';
import type { Point } from '#core/restore/points.ts';
import { findNewestEventTime } from '#core/restore/survivors.ts';
import { getReadingIfKnown, type KnownReading } from '#core/sets/positions.ts';
import { formatSeconds } from '#core/time/format-seconds.ts';
import type { GroupCaution } from '#features/restore/contracts/groups.ts';
import { findSetNode } from '#features/restore/deployment/node.ts';
import { findLog } from '#features/restore/kinds/kinds.ts';
import type { ChosenSet, PlanSurvey } from '#features/restore/plan/plan-survey.ts';
import type { ConfiguredPart } from '#features/restore/survey/parts.ts';
import type { AssessedPart } from '#features/restore/survey/stored-sets.ts';
import { readLiveDatabase } from '#features/restore/survey/survivors.ts';
import type { Context } from '#features/shared/context.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { describeForkRisk, describeRestartProblem } from '#protocols/canton/orderer/advice.ts';
import {
  findForkRisks,
  findRestartProblems,
  hasPeersByDefault,
  type RestartProblem,
  type SynchronizerPart,
} from '#protocols/canton/orderer/outlook.ts';
import { ORDERER, SEQUENCER } from '#protocols/canton/orderer/pairs.ts';
import { getProtocol } from '#protocols/registry.ts';
import { listRestartProblems } from '#vault/checks/restart.ts';
import { listStoredParts } from '#vault/checks/stored-parts.ts';
import type { Backup } from '#vault/sets/catalogue.ts';
import { readBackedUpPart } from '../survey/sequencers.ts';

export interface SynchronizerSurvey extends PlanSurvey {
  /** By id: what a survey of logs only knows about the sequencers and orderers of the nodes that go back. */
  readonly synchronizerParts?: ReadonlyMap<string, SynchronizerPart>;
}

interface Choice {
  /** In the order of `decisions`. */
  readonly parts: readonly AssessedPart[];
  readonly decisions: readonly Decision[];
  readonly sets: readonly ChosenSet[];
}

/** The databases of a plan in their chosen states. */
export function listChosenParts(choice: Choice, survey: SynchronizerSurvey): SynchronizerPart[] {
  const chosen = choice.parts.flatMap((part, index) =>
    part.component === undefined
      ? listPartsOfNode(choice.sets[0], survey)
      : toChosenPart(part, choice.decisions[index], survey),
  );
  return addLogs(chosen, survey.configured);
}

/**
 * Says whether the chosen states let each sequencer order again. It changes no choice. `judged`: the ids of the
 * sequencers whose recovery together with their peers is planned.
 */
export function listSynchronizerCautions(
  choice: Choice,
  survey: SynchronizerSurvey,
  judged: readonly string[],
): GroupCaution[] {
  const parts = listChosenParts(choice, survey);
  const problems = findRestartProblems(parts).map((problem) => {
    const sentences = [`${describeRestartProblem(problem)}.`, ...describeAlternative(problem, choice)];
    return { about: formatId(problem.sequencer), text: sentences.join(' ') };
  });
  const risks = findForkRisks(parts).filter(({ behind }) => !behind.some((each) => judged.includes(formatId(each))));
  const forks = risks.flatMap((risk) =>
    risk.behind.slice(0, 1).map((first) => ({ about: formatId(first), text: `${describeForkRisk(risk)}.` })),
  );
  return [...problems, ...forks];
}

/** For a survey without backups: the sequencers and orderers of the nodes that go back, by id. `points`: by part id. */
export async function readSynchronizerParts(
  ctx: Context,
  configured: readonly ConfiguredPart[],
  points: ReadonlyMap<string, Point>,
): Promise<Map<string, SynchronizerPart>> {
  const deciding = configured.filter(({ role }) => role === SEQUENCER || role === ORDERER);
  const nodes = new Set(deciding.filter(({ id }) => points.has(id)).map(({ node }) => node));

  const parts = await mapConcurrent(
    deciding.filter(({ node }) => nodes.has(node)),
    async (part) => {
      const known = await readNewestKnownPart(ctx, part);
      if (points.has(part.id)) return known;

      const reading = (await readLiveDatabase(ctx, part))?.reading;
      return toSurvivor(known, reading, ctx.clock.now().getTime());
    },
  );
  return new Map(parts.map((part) => [formatId(part), part]));
}

/** What the newest backup knows about a database, if there is one. */
async function readNewestKnownPart(ctx: Context, part: ConfiguredPart): Promise<SynchronizerPart> {
  const backedUp = await readBackedUpPart(await ctx.openVault(), part);
  if (backedUp !== undefined) return backedUp;

  const { node, component, role, config } = part;
  const protocol = getProtocol(config.protocol);
  const reader = { component, role, reads: config.components[component]?.reads };
  const unknown = { at: 0, reading: undefined, state: {}, isExact: false };
  return { ...reader, ...unknown, node, isRestored: true, expectsPeers: hasPeersByDefault(protocol) };
}

export const formatId = ({ node, component }: SynchronizerPart): string => `${node}/${component}`;

/** A backup says who a database is, and which peers it has, but nothing about its rows at another time. */
const atPoint = (part: SynchronizerPart, at: number): SynchronizerPart => ({
  ...part,
  at,
  snapshot: undefined,
  log: formatId(part),
  isExact: false,
});

/** Gives the same `log` to the points in time of databases that share one. */
const addLogs = (parts: readonly SynchronizerPart[], ctx: Context | undefined): SynchronizerPart[] =>
  parts.map((part) => {
    const config = ctx && findSetNode(ctx, ctx.config.network, part.node);
    const key = config && findLog({ config, component: part.component })?.key;
    return part.log === undefined || key === undefined ? part : { ...part, log: key };
  });

/** A survivor's state is as old as its newest event, because its node may have stopped long ago. */
function toSurvivor(known: SynchronizerPart, reading: KnownReading | undefined, now: number): SynchronizerPart {
  const survivor = { ...known, at: now, snapshot: undefined, isRestored: false, isExact: false, state: {} };
  if (reading === undefined) return survivor;
  return { ...survivor, at: Math.min(now, findNewestEventTime(reading) ?? now), reading, isExact: true };
}

function listPartsOfNode(chosen: ChosenSet | undefined, survey: SynchronizerSurvey): SynchronizerPart[] {
  if (chosen === undefined) return [];

  const points = survey.getPoints(chosen);
  return listStoredParts(chosen.backup.status).map((part) => {
    const point = points?.get(part.component);
    return point === undefined ? part : atPoint(part, point.at);
  });
}

function toChosenPart(
  part: AssessedPart,
  decision: Decision | undefined,
  survey: SynchronizerSurvey,
): SynchronizerPart[] {
  const choice = decision?.choice;
  if (choice === undefined || choice.kind === 'repair') return [];

  const known = survey.synchronizerParts?.get(part.id);
  if (known !== undefined) return [choice.kind === 'time' ? atPoint(known, Date.parse(choice.at)) : known];

  const backups = part.verdicts.map(({ backup }) => backup);
  const findIn = (backup: Backup) =>
    listStoredParts(backup.status).find(({ component }) => component === part.component);
  if (choice.kind === 'set') return backups.filter(({ id }) => id === choice.set).flatMap((each) => findIn(each) ?? []);

  const newestBackup = backups.find((backup) => findIn(backup) !== undefined);
  const newest = newestBackup && findIn(newestBackup);
  if (newest === undefined) return [];
  if (choice.kind === 'time') return [atPoint(newest, Date.parse(choice.at))];

  const current = part.states.find((state) => state.choice.kind === 'stay');
  return [toSurvivor(newest, getReadingIfKnown(current?.reading), current?.at ?? newest.at)];
}

/** Names the newest backup without a problem, or what else avoids it. */
function describeAlternative(problem: RestartProblem, { parts, sets }: Choice): string[] {
  const { node, isRestored } = problem.sequencer;
  const chosen = sets.find(({ backup, byLog }) => !byLog && backup.id.startsWith(`${node}/`))?.backup;
  if (chosen === undefined || problem.kind === 'unread') return [];
  if (!isRestored)
    return [
      `Adding ${formatId(problem.sequencer)} to --lost avoids that, but loses every transaction since ${chosen.id}.`,
    ];

  const lack = problem.kind === 'gap' || problem.kind === 'earlier' ? 'a gap' : 'this problem';
  const usable = (parts.find((part) => part.node === node)?.verdicts ?? []).filter(({ why }) => why.length === 0);
  const other = usable.find(({ backup }) => backup.id !== chosen.id && listRestartProblems(backup.status).length === 0);
  if (other === undefined) return [`No other usable backup is without ${lack}.`];

  const seconds = (Date.parse(chosen.takenAt) - Date.parse(other.backup.takenAt)) / 1000;
  const cost =
    seconds > 0
      ? `Choosing it also loses the transactions of the ${formatSeconds(seconds)} between the two backups`
      : 'Choosing it loses no more transactions';
  return [
    `The newest backup without ${lack} is ${other.id}, which \`ledgerhold restore run --set ${other.id}\` restores. ${cost}.`,
  ];
}
