import * as z from 'zod';
import { Assessment, HealthFinding } from '#core/checks/findings.ts';
import type { Json } from '../shared/json.ts';
import type { DoctorReport } from './doctor.ts';

export const DoctorJson = z.object({
  findings: z.array(
    z.object({
      check: z.string(),
      level: z.enum(['ok', 'warn', 'fail', 'unknown']),
      text: z.string(),
      remedy: z.string().optional(),
      /** These are as in the assessment's findings. They are absent if the level is `ok`. */
      ...HealthFinding.pick({ problem: true, code: true, nodes: true, cause: true }).partial().shape,
    }),
  ),
  /** Absent before a deployment. */
  assessment: Assessment.optional(),
});

/** Checks that were split off keep their earlier id in `findings`, by which programs select them. */
export const RELEASED_CHECK_IDS: Readonly<Record<string, string>> = {
  'public-key': 'signing',
  'vault-network': 'vault',
  takeover: 'old-nodes',
  positions: 'databases',
  'schedule-fit': 'schedule',
};

export const toDoctorJson = ({ findings, assessment }: DoctorReport): Json<typeof DoctorJson> => ({
  findings: findings.map(({ check: { id }, severity, message, remedy, problem, code, nodes, cause }) => ({
    check: RELEASED_CHECK_IDS[id] ?? id,
    level: severity,
    text: message,
    ...(remedy !== undefined && { remedy }),
    ...(problem !== undefined && { problem, code, nodes }),
    ...(cause !== undefined && { cause }),
  })),
  ...(assessment && { assessment }),
});
