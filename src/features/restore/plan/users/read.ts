import type { CliContext } from '../../../../cli/command.ts';
import { isSetNode } from '../../../../config/order.ts';
import { parseUsersDocument, type UsersDocument } from '../../../../protocols/canton-users/document.ts';
import type { CantonUsersNode } from '../../../../protocols/canton-users/schema.ts';
import { openArtifact } from '../../../../vault/artifact.ts';
import type { VerifiedSet, VerifySetOptions } from '../../../../vault/verify/verified-set.ts';
import { getNode, type LoadedConfig, UnknownNode } from '../../../shared/config.ts';
import { decryptionMeant } from '../../../shared/trust.ts';
import { refuseUnsound } from '../../apply/soundness.ts';

/** The node of the config with the participant's JSON Ledger API. Throws `UnknownNode`. */
export function usersNode({ config }: LoadedConfig, name: string | undefined): CantonUsersNode {
  const nodes = config.nodes.filter(({ protocol }) => protocol === 'canton-users');
  if (nodes.length === 0) {
    throw new UnknownNode(
      'the config has no node of protocol canton-users',
      'Add one with the `ledgerApi` of the participant: docs/protocols/canton-users.md.',
    );
  }
  const node = getNode({ ...config, nodes }, name);
  if (!isSetNode(node)) throw new TypeError('users are no chain');
  return node as CantonUsersNode;
}

/** The users in a set. Rejects with `SetNotSound` or `UsersDamaged`. */
export async function usersIn(
  shell: CliContext,
  set: VerifiedSet,
  { vault }: Pick<VerifySetOptions, 'vault'>,
  identity: string | undefined,
): Promise<UsersDocument> {
  refuseUnsound(set);
  const [captured] = set.proof.artifacts;
  if (captured === undefined) throw new TypeError(`${set.report.set} has no artifact`);
  const decrypt = await decryptionMeant(shell, identity);
  const bytes = Buffer.concat(await Array.fromAsync(openArtifact(vault, captured.artifact, decrypt)));
  return parseUsersDocument(bytes);
}
