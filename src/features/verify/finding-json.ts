import * as z from 'zod';

export const VerifyStatusJson = z.enum(['proven', 'violated', 'unknown']);

export const FindingJson = z.object({
  level: z.enum(['violation', 'unknown', 'note']),
  code: z.string(),
  about: z.string(),
  text: z.string(),
});
