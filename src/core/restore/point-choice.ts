import * as z from 'zod';
import { ACCEPTABLE_HAZARDS } from './objections.ts';

/** What a run has chosen its points in time with. It chooses them again with this after the stop. */
export const PointChoice = z.object({
  at: z.string(),
  apart: z.number().exactOptional(),
  timeline: z.array(z.string()).exactOptional(),
  only: z.string().exactOptional(),
  use: z.array(z.string()).exactOptional(),
  newNames: z.boolean().exactOptional(),
  withRepairs: z.boolean().exactOptional(),
  accept: z.array(z.enum(ACCEPTABLE_HAZARDS)).exactOptional(),
});
export type PointChoice = z.infer<typeof PointChoice>;
