import { formatSetId } from '../../core/names.ts';
import type { Judged } from '../../features/keys/judge-set.ts';
import { formatTable } from '../../features/shared/format.ts';

export const rotationNouns = ({ set: { value, sha256 }, proven, missing }: Judged): Record<string, unknown> => ({
  node: value.node,
  set: formatSetId(value.node, value.seq),
  sealedAt: value.sealedAt,
  manifest: sha256,
  proven,
  missing: missing.map(({ what, remedy }) => ({ what, remedy })),
});

/** `key`: the new key, if it is known. */
export function safeText({ set: { value, sha256 }, proven }: Judged, key?: string): string[] {
  const set = formatSetId(value.node, value.seq);
  return [
    `SAFE_TO_REVOKE: ${set} has ${key === undefined ? `every key of ${value.node}` : `the new key ${key}`}`,
    ...formatTable([
      ['  sealed', value.sealedAt],
      ['  manifest', sha256],
      ...proven.map((url) => ['  proven in', url]),
    ]),
    'What to do now:',
    '  1. In Canton’s console, deactivate the old key on the synchronizers:',
    '     NODE.topology.owner_to_key_mappings.remove_key(OLD_FINGERPRINT, KeyPurpose.Signing)  // or .Encryption',
    '  2. Keep the old private key, and its key in KMS: old messages and older sets still need it.',
    `  3. From then on, do not restore a set without the new key: the network would not trust the node.`,
    'If the node gets another key before you do this, the answer expires: `ledgerhold rotation status` tells you.',
  ];
}

export const unsafeText = ({ set: { value }, missing }: Judged): string[] => [
  `DO NOT REVOKE a key of ${value.node} yet. What is missing:`,
  ...missing.flatMap(({ what, remedy }) => [`  - ${what}`, `    ${remedy}`]),
];
