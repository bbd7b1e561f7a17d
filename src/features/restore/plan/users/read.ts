import type { Shell } from '../../../../cli/shell.ts';
import { isSetNode } from '../../../../config/order.ts';
import { readUsers, type UsersDocument } from '../../../../protocols/canton-users/document.ts';
import type { CantonUsersNode } from '../../../../protocols/canton-users/schema.ts';
import { openArtifact } from '../../../../vault/artifact.ts';
import type { ProvedSet, ProveOptions } from '../../../../vault/verify/sound-set.ts';
import { type Loaded, nodeNamed, UnknownNode } from '../../../shared/context.ts';
import { decryptionMeant } from '../../../shared/trust.ts';
import { refuseUnsound } from '../../apply/soundness.ts';

/** The node of the config with the participant's JSON Ledger API. Throws `UnknownNode`. */
export function usersNode({ config }: Loaded, name: string | undefined): CantonUsersNode {
  const nodes = config.nodes.filter(({ protocol }) => protocol === 'canton-users');
  if (nodes.length === 0) {
    throw new UnknownNode(
      'the config has no node of protocol canton-users',
      'Add one with the `ledgerApi` of the participant: docs/protocols/canton-users.md.',
    );
  }
  const node = nodeNamed({ ...config, nodes }, name);
  if (!isSetNode(node)) throw new TypeError('users are no chain');
  return node as CantonUsersNode;
}

/** The users in a set. Rejects with `SetNotSound` or `UsersDamaged`. */
export async function usersIn(
  shell: Shell,
  set: ProvedSet,
  { vault }: Pick<ProveOptions, 'vault'>,
  identity: string | undefined,
): Promise<UsersDocument> {
  refuseUnsound(set);
  const [captured] = set.proof.artifacts;
  if (captured === undefined) throw new TypeError(`${set.report.set} has no artifact`);
  const decrypt = await decryptionMeant(shell, identity);
  const bytes = Buffer.concat(await Array.fromAsync(openArtifact(vault, captured.artifact, decrypt)));
  return readUsers(bytes);
}
