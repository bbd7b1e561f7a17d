import * as z from 'zod';

const ConfigProblemJson = z.object({
  file: z.string(),
  line: z.int(),
  column: z.int(),
  path: z.string(),
  value: z.string().optional(),
  message: z.string(),
  nearest: z.string().optional(),
});

export const ErrorJson = z.object({
  name: z.string(),
  message: z.string(),
  remedy: z.string(),
  /** The messages of the error's causes, the nearest first. */
  because: z.array(z.string()).optional(),
  problems: z.array(ConfigProblemJson).optional(),
});
