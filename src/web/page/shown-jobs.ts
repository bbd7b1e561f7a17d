import type { JobJson } from '#features/console/contract.ts';

export type ShownJob = Partial<JobJson> & Pick<JobJson, 'id' | 'title' | 'progress' | 'outcome'>;

const OWN_COPY_ACTIONS: readonly string[] = ['register-copy', 'check-copy', 'pause-copy', 'resume-copy', 'leave'];

/** The member whose state an action's result describes. A member's own console has only one. */
function findMember({ action }: ShownJob): string | undefined {
  if (action === undefined) return undefined;
  if (OWN_COPY_ACTIONS.includes(action.kind)) return '';
  return 'member' in action ? action.member : undefined;
}

/** A success needs no attention once the user has moved on, and a member's next result replaces its last one. */
export function isSuperseded(shown: ShownJob, next: ShownJob): boolean {
  if (shown.id === next.id || shown.outcome?.severity === 'ok') return true;
  const member = findMember(shown);
  return shown.outcome !== null && member !== undefined && member === findMember(next);
}
