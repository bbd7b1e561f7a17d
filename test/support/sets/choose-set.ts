import { chooseRecovery } from '#features/restore/plan/choose.ts';
import type { ChosenSet } from '#features/restore/plan/plan-survey.ts';
import { surveyWholeNode } from '#features/restore/survey/choose-set.ts';
import type { RecoverySurvey, SurveyOptions } from '#features/restore/survey/stored-sets.ts';

export type SetCriteria = Partial<Pick<SurveyOptions, 'accept' | 'set' | 'to'>>;

export async function chooseOnlySet(survey: RecoverySurvey): Promise<ChosenSet> {
  const [only, another] = (await chooseRecovery(survey)).sets;
  if (only === undefined || another !== undefined) throw new Error('a whole node must get exactly one backup');
  return only;
}

/** The backup that a node's plan chooses, without a config or other nodes. */
export const chooseStoredSet = async (node: string, options: Omit<SurveyOptions, 'accept'> & SetCriteria) =>
  (await chooseOnlySet(await surveyWholeNode(node, { accept: [], ...options, full: false, note: () => {} }))).backup;
