import type { RenderAdvice } from '#cli/command.ts';
import { formatSetId } from '#core/names.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { formatTable } from '#features/shared/format.ts';
import type { RotationCheck } from '#ledgers/canton/rotation/check-rotation.ts';
import { isCanton37OrLater, SCHEMA_NOTE } from '#protocols/canton/schema.ts';
import { SCHEMA_ROLES } from '#protocols/canton/schema-reads.ts';
import { getBackupSynchronizers } from '#protocols/canton/synchronizers.ts';
import { toLogicalSynchronizerId } from '#protocols/canton/upgrades.ts';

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
  const whyBackUp = value.components.some(({ component }) => changesKeysInSynchronizer(value, component))
    ? `${set} does not show which keys are revoked`
    : `a node restored from ${set} forgets step 1, and must repeat it`;
  return [
    `SAFE_TO_REVOKE: ${set} has every key that ${value.node} has now.`,
    newKey === undefined
      ? 'Revoke a key only if its successor is one of these keys.'
      : `Revoke only the older key that ${newKey} replaces, never this key itself.`,
    'What to do now:',
    '  1. In Canton’s console, announce the new key, and then revoke the old one:',
    ...formatKeyChanges(value),
    render(`  2. Run \`ledgerhold backup --node ${value.node}\`: ${whyBackUp}.`),
    '  3. Keep the old private key, and its key in KMS: old messages and older backups still need it.',
    '  4. From then on, do not restore a backup without the new key: the node could not decrypt or sign.',
    render(
      'If the node gets another key before step 1, this result no longer holds: check again with `ledgerhold rotation status`.',
    ),
  ];
}

const changesKeysInSynchronizer = ({ facts }: Manifest, component: string): boolean =>
  isCanton37OrLater(facts[`${component}.${SCHEMA_NOTE.version}`]);

/** From Canton 3.7 on, each synchronizer needs the change, and the console finds only a sole one by itself. */
function formatKeyChanges(backup: Manifest): string[] {
  const formatCalls = (more = '') => [
    `     NODE.topology.owner_to_key_mappings.add_key(NEW_FINGERPRINT, KeyPurpose.Signing${more})  // or .Encryption`,
    `     NODE.topology.owner_to_key_mappings.remove_key(OLD_FINGERPRINT, KeyPurpose.Signing${more})`,
  ];

  const withSeveral = backup.components.flatMap(({ component }) => {
    const ids = [...new Set(getBackupSynchronizers(backup, component).map(toLogicalSynchronizerId))];
    if (ids.length < 2 || !changesKeysInSynchronizer(backup, component)) return [];

    const calls = ids.flatMap((id) =>
      formatCalls(`, synchronizerId = Some(SynchronizerId.tryFromString(${JSON.stringify(id)}))`),
    );
    return [[`     // For ${component}, on each of its synchronizers:`, ...calls]];
  });
  const hasOthers = backup.components.filter(({ role }) => SCHEMA_ROLES.includes(role)).length > withSeveral.length;
  return [...(hasOthers || withSeveral.length === 0 ? formatCalls() : []), ...withSeveral.flat()];
}

const formatRevocationBlockers = ({ set: { value }, blockers }: RotationCheck, render: RenderAdvice): string[] => [
  `DO NOT REVOKE a key of ${value.node} yet, and do not announce a new one. What is missing:`,
  ...blockers.flatMap(({ what, remedy }) => [`  - ${what}`, `    ${render(remedy)}`]),
];
