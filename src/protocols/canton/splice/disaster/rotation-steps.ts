import type { UsedKey } from '../../announced-keys.ts';
import type { ManualStep } from './deployment.ts';
import { parseParticipantId } from './participant-ids.ts';

interface Rotation {
  /** The id of the new participant. */
  readonly id: string;
  readonly keys: readonly UsedKey[];
  /** The command lines of `rotation begin`, without a key, and of a backup. */
  readonly begin: string;
  readonly backup: string;
}

/** Replaces each key that a new participant has got from outdated identities, in the order of docs/rotation.md. */
export function buildRotationSteps({ id, keys, begin, backup }: Rotation): ManualStep[] {
  const { name, namespace } = parseParticipantId(id);
  // Old participants have the namespace's key in their mapping, and Splice leaves it out.
  const old = keys.filter(({ fingerprint }) => fingerprint !== namespace);

  const generate = old.map(({ purpose, usage }, index) => {
    const usageArgument = purpose === 'signing' ? `, SigningKeyUsage.${usage}` : '';
    return `val key${index + 1} = participant.keys.secret.generate_${purpose}_key("${name}-${index + 1}-${purpose}"${usageArgument})`;
  });
  const replace = old.flatMap(({ fingerprint }, index) => {
    const key = `key${index + 1}`;
    return [
      `participant.topology.owner_to_key_mappings.add_key(${key}.fingerprint, ${key}.purpose)`,
      `participant.topology.owner_to_key_mappings.remove_key(Fingerprint.tryFromString("${fingerprint}"), ${key}.purpose)`,
    ];
  });

  return [
    {
      title: 'The new participant may use revoked keys, so replace them now. In its Canton console, generate new ones:',
      lines: generate,
    },
    { title: 'Back them up, with the fingerprint of key1:', lines: [`${begin} --key FINGERPRINT`] },
    {
      title: 'After the result SAFE_TO_REVOKE, announce them in the console, and revoke the old ones:',
      lines: replace,
    },
    { title: 'Back up the key changes:', lines: [backup] },
  ];
}
