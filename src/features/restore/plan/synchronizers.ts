import type { Decision } from '../../../core/restore/choose-states.ts';
import { getReadingIfKnown } from '../../../core/sets/positions.ts';
import { formatSeconds } from '../../../core/time/format-seconds.ts';
import { describeForkRisk, describeRestartProblem } from '../../../protocols/canton/orderer/advice.ts';
import {
  findForkRisks,
  findRestartProblems,
  type RestartProblem,
  type SynchronizerPart,
} from '../../../protocols/canton/orderer/outlook.ts';
import { listRestartProblems, listStoredParts } from '../../../vault/checks/restart.ts';
import type { Backup } from '../../../vault/sets/catalogue.ts';
import type { AssessedPart } from '../survey/stored-sets.ts';
import type { ChosenSet, PlanSurvey } from './set-plan.ts';

/** What the operator must know about a restored sequencer. */
export interface SynchronizerCaution {
  /** `<node>/<component>`. */
  readonly about: string;
  readonly text: string;
}

interface Choice {
  /** In the order of `decisions`. */
  readonly parts: readonly AssessedPart[];
  readonly decisions: readonly Decision[];
  readonly sets: readonly ChosenSet[];
}

/** Says whether the chosen states let each sequencer order again. It changes no choice. */
export function listSynchronizerCautions(choice: Choice, survey: PlanSurvey): SynchronizerCaution[] {
  const parts = choice.parts.flatMap((part, index) =>
    part.component === undefined
      ? listPartsOfNode(choice.sets[0], survey)
      : toChosenPart(part, choice.decisions[index]),
  );

  const problems = findRestartProblems(parts).map((problem) => {
    const sentences = [`${describeRestartProblem(problem)}.`, ...describeAlternative(problem, choice)];
    return { about: formatId(problem.sequencer), text: sentences.join(' ') };
  });
  const forks = findForkRisks(parts).flatMap((risk) =>
    risk.behind.slice(0, 1).map((first) => ({ about: formatId(first), text: `${describeForkRisk(risk)}.` })),
  );
  return [...problems, ...forks];
}

const formatId = ({ node, component }: SynchronizerPart): string => `${node}/${component}`;

/** A backup says who a database is, and which peers it has, but nothing about its rows at another time. */
const atPoint = (part: SynchronizerPart, at: number): SynchronizerPart => ({
  ...part,
  at,
  snapshot: undefined,
  isExact: false,
});

function listPartsOfNode(chosen: ChosenSet | undefined, survey: PlanSurvey): SynchronizerPart[] {
  if (chosen === undefined) return [];

  const points = survey.getPoints(chosen);
  return listStoredParts(chosen.backup.status).map((part) => {
    const point = points?.get(part.component);
    return point === undefined ? part : atPoint(part, point.at);
  });
}

function toChosenPart(part: AssessedPart, decision: Decision | undefined): SynchronizerPart[] {
  const choice = decision?.choice;
  if (choice === undefined || choice.kind === 'repair') return [];

  const backups = part.verdicts.map(({ backup }) => backup);
  const findIn = (backup: Backup) =>
    listStoredParts(backup.status).find(({ component }) => component === part.component);
  if (choice.kind === 'set') return backups.filter(({ id }) => id === choice.set).flatMap((each) => findIn(each) ?? []);

  const newestBackup = backups.find((backup) => findIn(backup) !== undefined);
  const newest = newestBackup && findIn(newestBackup);
  if (newest === undefined) return [];
  if (choice.kind === 'time') return [atPoint(newest, Date.parse(choice.at))];

  const current = part.states.find((state) => state.choice.kind === 'stay');
  const reading = getReadingIfKnown(current?.reading);
  const survivor = { ...atPoint(newest, current?.at ?? newest.at), isRestored: false, state: {} };
  return [reading === undefined ? survivor : { ...survivor, reading, isExact: true }];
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
