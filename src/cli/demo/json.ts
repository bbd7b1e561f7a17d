import * as z from 'zod';
import { NodeBackupJson } from '../../features/backup/json.ts';
import { DeliverJson } from '../../features/members/json.ts';
import { ApplyJson } from '../../features/restore/apply-json.ts';
import { DrillJson } from '../../features/restore/drill/json.ts';
import { RestorePlanJson } from '../../features/restore/plan/json.ts';
import { VerifyJson } from '../../features/verify/backups-json.ts';
import { type ChainShown, type RestoreShown, type Shown, violationsOf } from './results.ts';
import { DEMO_FILES } from './world.ts';

export const FailureJson = z.object({
  error: z.object({
    name: z.string(),
    message: z.string(),
    remedy: z.string(),
    because: z.array(z.string()).optional(),
  }),
});

const DamageJson = z.object({ what: z.string(), violations: z.array(z.string()) });
const Strings = z.record(z.string(), z.string());

export const DemoJson = z.object({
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

export function demoNouns({
  backup,
  verify,
  flipped,
  reversed,
  drill,
  chain,
  restore,
  milliseconds,
}: Shown): Record<string, unknown> {
  return {
    backup: backup.data,
    verify: verify.data,
    drill: drill.data,
    flipped: { what: flipped.what, violations: violationsOf(flipped.found) },
    reversed: { what: reversed.what, violations: violationsOf(reversed.found) },
    chain: chain === undefined ? null : chainNouns(chain),
    restore: restore === undefined ? null : restoreNouns(restore),
    files: DEMO_FILES,
    milliseconds: Math.round(milliseconds),
  };
}

const chainNouns = ({ first, stalled, second, members, verify, drill }: ChainShown): Record<string, unknown> => ({
  first: first.data,
  stalled: stalled.data,
  second: second.data,
  verify: verify.data,
  drill: drill?.data ?? null,
  members: {
    away: members.away.data,
    whole: members.whole.data,
    verified: Object.fromEntries(Object.entries(members.verified).map(([member, { code }]) => [member, code])),
  },
});

const restoreNouns = ({ plan, apply, damage, offsets }: RestoreShown): Record<string, unknown> => ({
  damage,
  plan: plan.data,
  apply: apply.data,
  offsets: Object.fromEntries(Object.entries(offsets).map(([name, offset]) => [name, String(offset)])),
});
