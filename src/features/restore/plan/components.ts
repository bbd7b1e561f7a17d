import type { Decision } from '#core/restore/choose-states.ts';
import type { State } from '#core/restore/fit.ts';
import type { AcceptableHazard } from '#core/restore/objections.ts';
import { groupPointsByServer } from '#core/restore/points.ts';
import type { LoggedServer } from '#core/restore/server-steps.ts';
import type { ConfiguredPart } from '../survey/parts.ts';
import type { RecoveryChoice } from './choose.ts';
import type { PlanSurvey } from './plan-survey.ts';

/** A database of the config, and what the plan does with it. */
export interface PlannedComponent extends ConfiguredPart {
  /** The user has named it as lost. */
  readonly lost: boolean;
  readonly choice: Exclude<Decision['choice'], { kind: 'repair' }> | { readonly kind: 'repair'; readonly how: string };
  readonly rejected: Decision['rejected'];
  /** The state that its members must not be ahead of. Undefined if they are not affected. */
  readonly backTo: State | undefined;
}

export function listPlannedComponents(survey: PlanSurvey, { parts, decisions }: RecoveryChoice): PlannedComponent[] {
  return (survey.databases ?? []).map((database, index) => {
    const { part, choice = { kind: 'stay' }, rejected = [] } = decisions[index] ?? {};
    const state = part?.states.find((each) => each.choice === choice);
    const acceptable = new Set(parts[index]?.verdicts.flatMap(({ accept }) => accept));
    const how = describeRepair(survey.repairs?.[database.role], [...acceptable]);
    return {
      ...database,
      lost: survey.named?.has(database.id) === true,
      choice: choice.kind === 'repair' ? { ...choice, how } : choice,
      rejected,
      // The members of a source that catches up from its peers are not affected.
      backTo: choice.kind === 'stay' || state?.peerHelp !== undefined ? undefined : state,
    };
  });
}

/** Suggests accepting a set's hazards first, because restoring a set is better than any repair. */
function describeRepair(repair = 'create it again', acceptable: readonly AcceptableHazard[] = []): string {
  if (acceptable.length === 0) return repair;
  return `plan again with \`--accept ${acceptable.join(' ')}\`, if the problems of its backups do not matter here; otherwise ${repair}`;
}

/** The self-hosted servers that are restored from archived WAL, sources first. */
export function listLoggedServers(survey: PlanSurvey, { fits, decisions }: RecoveryChoice): LoggedServer[] {
  const { logs, sourcesFirst = [], withRepairs } = survey;
  if (logs === undefined || !(fits || withRepairs === true)) return [];

  const byLog = decisions.filter(({ choice }) => choice.kind === 'time' && choice.set === undefined);
  const ids = sourcesFirst.filter((id) => byLog.some(({ part }) => part.id === id));
  return groupPointsByServer(logs.points, ids);
}
