import * as z from 'zod';
import { evaluateMemberAlarms } from '../../../core/members/alarms.ts';
import type { StatusView } from '../../../core/members/api.ts';
import { EMPTIED } from '../../../core/members/check-reports.ts';
import { MANUAL_SUSPENSION_FAULT } from '../../../core/members/members.ts';

/** `argv`: the command for it, without `--api` and `--member`. Null if the member can only wait or ask. */
export const NextStep = z.object({ text: z.string(), argv: z.array(z.string()).nullable() });
export type NextStep = z.infer<typeof NextStep>;

interface Advice {
  readonly needsAttention: boolean;
  readonly next: NextStep | null;
}

const suggest = (text: string, ...argv: string[]): Advice => ({
  needsAttention: false,
  next: { text, argv: argv.length === 0 ? null : ['member', ...argv] },
});
const demand = (text: string, ...argv: string[]): Advice => ({ ...suggest(text, ...argv), needsAttention: true });

/** Says what a member should do now. `status` is null before its first registration. */
export function findNextStep(status: StatusView | null, now: Date): Advice {
  if (status === null || status.destination === null)
    return suggest('Create your bucket from the template, then register it.', 'template', '--for', 'cloudformation');
  const { state, destination, check, checkWanted, fault, readBack } = status;
  const register =
    destination.kind === 'bucket'
      ? [
          'register',
          '--bucket',
          destination.bucket,
          '--region',
          destination.region,
          ...(destination.kmsKey === undefined ? [] : ['--kms-key', destination.kmsKey]),
        ]
      : [];
  const again = register.length === 0 ? [] : [...register, '--again'];
  if (state === 'left') return suggest('You have left, and keep your files. To return, register again.', ...register);
  if (fault?.name === MANUAL_SUSPENSION_FAULT) return demand('Ask the operator: only they can end this suspension.');
  if (check?.faults.some(({ name }) => name === EMPTIED) === true)
    return demand('Find out who emptied the bucket, then register it again to get all files.', ...again);
  if (checkWanted && fault === null) return suggest('Your bucket is being checked. See the status in a minute.');
  if (checkWanted || check?.faults.length !== 0) return demand('Fix the problem, then check again.', 'check');
  if (state === 'suspended')
    return demand('The check has passed. Ask the operator to resume deliveries, or register again.', ...again);
  if (state === 'degraded')
    return demand('The failed delivery will be retried. To retry it now, run a check.', 'check');
  if ((readBack?.fault ?? null) !== null)
    return demand('A delivered file is missing or has changed. Move it away, then register again.', ...again);
  if (!status.environmentBackupTarget) return suggest('Start deliveries. You also get all missed files.', 'resume');
  const behindSince = status.behind.map((chain) => chain.behindSince);
  const alarm = Object.values(evaluateMemberAlarms({ ...status, behindSince }, now)).find((each) => each !== undefined);
  return alarm === undefined ? { needsAttention: false, next: null } : demand(`Tell the operator: ${alarm}.`);
}
