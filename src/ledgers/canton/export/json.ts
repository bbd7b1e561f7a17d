import * as z from 'zod';
import { ParticipantContents } from '#protocols/canton/export/contents.ts';
import { Refusal } from '#protocols/canton/export/verdict.ts';

export const EXPORT_FORMAT = 'ledgerhold/canton-export/1';

/** The operator's statement that the participant never ran after the exported state. */
export const Statement = z.object({ neverRanAfter: z.number(), by: z.string() });
export type Statement = z.infer<typeof Statement>;

/** Paths from the export's folder. */
export const ExportFiles = z.object({
  contracts: z.array(z.object({ synchronizer: z.string(), file: z.string() })),
  dars: z.array(z.object({ mainPackage: z.string(), file: z.string() })),
  users: z.string(),
  possiblyOutdated: z.string().optional(),
});
export type ExportFiles = z.infer<typeof ExportFiles>;

export const CantonExportJson = ParticipantContents.extend({
  /** The backup, file or database that was read. */
  from: z.string(),
  at: z.string(),
  /** Whether a restore, which loses nothing, is probably still possible. */
  mayCatchUp: z.boolean(),
  /** Empty if import files may be written. */
  refusals: z.array(Refusal),
  /** Why a later state may exist without a record. */
  doubts: z.array(z.string()),
  cautions: z.array(z.string()),
  statement: Statement.optional(),
  /** Both are absent unless files were written. */
  folder: z.string().optional(),
  files: ExportFiles.optional(),
});
export type ExportResult = z.infer<typeof CantonExportJson>;
