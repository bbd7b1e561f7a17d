import { formatNodeId } from '#core/chain/identity.ts';
import type { RestoredKey } from '#ledgers/ethereum/restore/restore-key.ts';

export function formatRestoredKey(key: RestoredKey, isSecret: boolean): string[] {
  const { source, version, storedAt, validator, id, keys, to, isKeyFile } = key;
  const lines = [`Wrote the key to ${to}.`, `It is version ${version}, stored at ${storedAt} from ${source}.`];

  if (keys !== undefined)
    lines.push(`It has the keys of ${keys.join(', ')}. For one key file, name that key and add --hex.`);
  else if (validator === undefined) lines.push('No validator was known to have it.');
  else lines.push(`It belongs to the validator ${validator === id ? formatNodeId(validator) : validator}.`);

  if (isSecret)
    lines.push('Give the validator this secret, and name it in `restore.keySecrets` in place of the old one.');
  else if (!isKeyFile && keys === undefined && id !== undefined)
    lines.push('A client cannot read this form. For its key file, add --hex.');

  return [...lines, 'Never run two nodes with this key at the same time.'];
}
