import * as z from 'zod';
import { Assessment } from '../../core/findings.ts';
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

export const toDoctorJson = ({ checks, assessment }: DoctorReport): Json<typeof DoctorJson> => ({
  findings: checks.flatMap(({ check: { id }, findings }) =>
    findings.map(({ level, text, remedy }) => ({ check: id, level, text, ...(remedy !== undefined && { remedy }) })),
  ),
  ...(assessment && { assessment }),
});
