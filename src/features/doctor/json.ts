import * as z from 'zod';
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
});

export const toDoctorJson = ({ checks }: DoctorReport): Json<typeof DoctorJson> => ({
  findings: checks.flatMap(({ id, findings }) =>
    findings.map(({ level, text, remedy }) => ({ check: id, level, text, ...(remedy !== undefined && { remedy }) })),
  ),
});
