import * as z from 'zod';
import { Assessment } from '../../core/checks/findings.ts';
import type { Json } from '../shared/json.ts';
import type { DoctorReport } from './doctor.ts';

export const DoctorJson = z.object({
  findings: z.array(
    z.object({
      check: z.string(),
      level: z.enum(['ok', 'warn', 'fail', 'unknown']),
      text: z.string(),
      remedy: z.string().optional(),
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

export const toDoctorJson = ({ checks, assessment }: DoctorReport): Json<typeof DoctorJson> => ({
  findings: checks.flatMap(({ check: { id }, findings }) =>
    findings.map(({ level, text, remedy }) => ({
      check: RELEASED_CHECK_IDS[id] ?? id,
      level,
      text,
      ...(remedy !== undefined && { remedy }),
    })),
  ),
  ...(assessment && { assessment }),
});
