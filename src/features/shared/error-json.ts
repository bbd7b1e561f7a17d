import * as z from 'zod';
import { describeError } from './describe-error.ts';
import type { Json } from './json.ts';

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

export const toErrorJson = (error: unknown): Json<typeof ErrorJson> => describeError(error);
