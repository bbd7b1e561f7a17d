import * as z from 'zod';
import { NodeBackupJson } from '#features/backup/json.ts';
import { DeliverJson } from '#features/members/json.ts';
import { ApplyJson } from '#features/restore/apply/json.ts';
import { DrillJson } from '#features/restore/drill/json.ts';
import { RestorePlanJson } from '#features/restore/plan/json.ts';
import { ErrorJson } from '#features/shared/errors/error-json.ts';
import { VerifyJson } from '#features/verify/backups-json.ts';

export const FailureJson = z.object({ error: ErrorJson.omit({ problems: true }) });

const DamageJson = z.object({ what: z.string(), violations: z.array(z.string()) });
const Strings = z.record(z.string(), z.string());

export const DemoJson = z.object({
  history: z.object({ days: z.int(), backups: z.int() }),
  backup: NodeBackupJson,
  verify: VerifyJson,
  drill: DrillJson,
  flipped: DamageJson,
  reversed: DamageJson,
  chain: z
    .object({
      first: NodeBackupJson,
      stalled: FailureJson,
      second: NodeBackupJson,
      verify: VerifyJson,
      drill: DrillJson.nullable(),
      members: z.object({ away: DeliverJson, whole: DeliverJson, verified: Strings }),
    })
    .nullable(),
  restore: z.object({ damage: z.string(), plan: RestorePlanJson, apply: ApplyJson, offsets: Strings }).nullable(),
  files: Strings,
  milliseconds: z.int(),
});
