import * as z from 'zod';
import { AbsentIdentities, findIdentitiesAbsence, getIdentitiesState } from '#core/sets/absent-identities.ts';
import { getSetBytes } from '#core/sets/chunks.ts';
import { Manifest } from '#core/sets/manifest.ts';
import { Comparison } from '#core/sets/positions.ts';
import type { Json } from '../../shared/json.ts';
import { runFields, toRunJson } from '../run-json.ts';
import type { SetBackup } from './backup.ts';

const IdentitiesJson = AbsentIdentities.pick({ why: true, error: true, remedy: true, lastIn: true })
  .partial()
  .extend({ state: z.enum(['held', ...AbsentIdentities.shape.absent.options]) });

export const SetBackupJson = z.object({
  ...runFields,
  /** `<node>/<seq>`. */
  set: z.string(),
  verdict: z.enum(['proven', 'violated', 'unknown']),
  /** Why the verdict is `unknown`. */
  reasons: z.array(z.string()).optional(),
  comparisons: z.array(Comparison),
  waves: Manifest.shape.waves,
  spreadSeconds: Manifest.shape.spreadSeconds,
  components: z.array(Manifest.shape.components.element.pick({ component: true, role: true, artifacts: true })),
  bytes: z.int(),
  /** Absent if the ledger has no identities. */
  identities: IdentitiesJson.optional(),
  warnings: z.array(z.string()),
  /** Why the identities are missing. */
  error: z.object({ name: z.string().optional(), message: z.string(), remedy: z.string().optional() }).optional(),
  execution: z.string().optional(),
});

export function toSetBackupJson(backup: SetBackup): Json<typeof SetBackupJson> {
  const { outcome, set, warnings, execution } = backup;
  const manifest = backup.manifest.value;
  const { verdict, waves, spreadSeconds, components } = manifest;
  const identities = getIdentitiesState(manifest);
  const absence = findIdentitiesAbsence(manifest);
  return {
    outcome,
    set,
    ...toRunJson(backup),
    verdict: verdict.status,
    ...(verdict.status === 'unknown' && { reasons: verdict.reasons }),
    comparisons: verdict.comparisons,
    waves,
    spreadSeconds,
    components: components.map(({ component, role, artifacts }) => ({ component, role, artifacts })),
    bytes: getSetBytes(manifest),
    ...(identities && { identities }),
    warnings,
    ...(absence?.absent === 'missing' && {
      error: { name: absence.error, message: absence.why, remedy: absence.remedy },
    }),
    ...(execution !== undefined && { execution }),
  };
}
