import * as z from 'zod';
import { formatSetId, Instant, Sha256 } from '#core/names.ts';
import type { Json } from '#features/shared/json.ts';
import type { RotationCheck } from './check-rotation.ts';

const CheckJson = z.object({
  node: z.string(),
  set: z.string(),
  sealedAt: Instant,
  manifest: Sha256,
  proven: z.array(z.string()),
  missing: z.array(z.object({ what: z.string(), remedy: z.string() })),
});

export const toRotationCheckJson = ({
  set: { value, sha256 },
  verifiedIn,
  blockers,
}: RotationCheck): Json<typeof CheckJson> => ({
  node: value.node,
  set: formatSetId(value.node, value.seq),
  sealedAt: value.sealedAt,
  manifest: sha256,
  proven: verifiedIn,
  missing: blockers.map(({ what, remedy }) => ({ what, remedy })),
});

export const RotationBeginJson = CheckJson.extend({ key: z.string() });

/** The JSON output of the rotation status: the check's result, or only `node` if no backup was made for a rotation. */
export const RotationStatusJson = z.union([CheckJson, z.strictObject({ node: z.string() })]);
