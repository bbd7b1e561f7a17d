import * as z from 'zod';
import { Sha256 } from '#core/names.ts';
import {
  ChainReport,
  FindingJson,
  Limit,
  MemberReport,
  SecondVaultReport,
  SetReport,
  VerifyStatusJson,
} from '#core/verify/verify-report.ts';
import type { Json } from '../shared/json.ts';
import type { VerifyResult } from './verify-backups.ts';

const Head = z.object({ node: z.string(), seq: z.int(), sha256: Sha256 });

export const VerifyJson = z.object({
  vault: z.string(),
  status: VerifyStatusJson,
  heads: z.array(Head),
  sets: z.array(SetReport),
  chains: z.array(ChainReport),
  members: z.array(MemberReport),
  findings: z.array(FindingJson),
  claimed: z.array(Limit),
  skipped: z.array(Limit),
  checkpoint: z.object({ at: z.string(), objects: z.int() }).nullable(),
  /** With `--checkpoint`. `ignored` says why an existing checkpoint was not used. */
  checkpointFile: z.object({ file: z.string(), written: z.boolean(), ignored: z.string().optional() }).optional(),
  /** What was taken over from an interrupted run: `files` were not read again, and `chainFiles` only for their digests. */
  continued: z.object({ since: z.string(), files: z.int(), hashedFiles: z.int(), chainFiles: z.int() }).optional(),
  secondVault: SecondVaultReport.optional(),
  compared: z.array(z.object({ with: z.string(), chains: z.array(Head) })).optional(),
  remembered: z.object({ file: z.string(), written: z.boolean() }).optional(),
  /** Whether the result is recorded in the vault. `unrecorded` says why that was not possible. */
  recorded: z.boolean(),
  unrecorded: z.string().optional(),
});

export function toVerifyJson(result: VerifyResult): Json<typeof VerifyJson> {
  const { vault, report, compared, remembered, secondVault, recorded, checkpointFile, continued } = result;
  const { status, heads, sets, chains, members, findings, claimed, skipped, checkpoint = null } = report;
  return {
    vault,
    status,
    heads,
    sets,
    chains,
    members,
    findings,
    claimed,
    skipped,
    checkpoint,
    ...(checkpointFile && { checkpointFile }),
    ...(continued && { continued }),
    ...(compared.length > 0 && { compared }),
    ...(secondVault && { secondVault }),
    ...(remembered && { remembered }),
    recorded: recorded?.isRecorded === true,
    ...(recorded?.isRecorded === false && { unrecorded: recorded.why }),
  };
}
