import type { RenderAdvice } from '#cli/command.ts';
import { formatSetId } from '#core/names.ts';
import { formatTable } from '#features/shared/format.ts';
import type { RotationCheck } from '#ledgers/canton/rotation/check-rotation.ts';

export const formatNoRotationBackupWarning = (node: string, render: RenderAdvice): string[] => [
  `No backup of ${node} was made for a rotation. DO NOT REVOKE a key.`,
  render('Generate the new key, then run `ledgerhold rotation begin --key NEW_KEY`.'),
];

/** Formats the steps to revoke the old key, or what still blocks that. Names the new key if it is given. */
export const formatRotationCheck = (
  check: RotationCheck,
  newKey: string | undefined,
  render: RenderAdvice,
): string[] =>
  check.blockers.length === 0
    ? formatSafeToRevokeSteps(check, newKey, render)
    : formatRevocationBlockers(check, render);

export const formatRotationDetails = ({ set: { value, sha256 }, verifiedIn }: RotationCheck): string[] =>
  formatTable([['backed up', value.sealedAt], ['manifest', sha256], ...verifiedIn.map((url) => ['verified in', url])]);

/** The check cannot know that a key is new: `serve` may have backed it up already. So the verdict does not call it new. */
function formatSafeToRevokeSteps(
  { set: { value } }: RotationCheck,
  newKey: string | undefined,
  render: RenderAdvice,
): string[] {
  const set = formatSetId(value.node, value.seq);
  return [
    `SAFE_TO_REVOKE: ${set} has every key that ${value.node} has now.`,
    newKey === undefined
      ? 'Revoke a key only if its successor is one of these keys.'
      : `Revoke only the older key that ${newKey} replaces, never this key itself.`,
    'What to do now:',
    '  1. In Canton’s console, announce the new key, and then revoke the old one:',
    '     NODE.topology.owner_to_key_mappings.add_key(NEW_FINGERPRINT, KeyPurpose.Signing)  // or .Encryption',
    '     NODE.topology.owner_to_key_mappings.remove_key(OLD_FINGERPRINT, KeyPurpose.Signing)',
    render(
      `  2. Run \`ledgerhold backup --node ${value.node}\`: a node restored from ${set} forgets step 1, and must repeat it.`,
    ),
    '  3. Keep the old private key, and its key in KMS: old messages and older backups still need it.',
    '  4. From then on, do not restore a backup without the new key: the node could not decrypt or sign.',
    render(
      'If the node gets another key before step 1, this result no longer holds: check again with `ledgerhold rotation status`.',
    ),
  ];
}

const formatRevocationBlockers = ({ set: { value }, blockers }: RotationCheck, render: RenderAdvice): string[] => [
  `DO NOT REVOKE a key of ${value.node} yet, and do not announce a new one. What is missing:`,
  ...blockers.flatMap(({ what, remedy }) => [`  - ${what}`, `    ${render(remedy)}`]),
];
