import { isSetNode } from '../../../../../config/order.ts';
import type { Config } from '../../../../../config/schema.ts';
import type { Vault } from '../../../../../core/vault.ts';
import { parseUsersDocument, type UsersDocument } from '../../../../../protocols/canton-users/document.ts';
import type { CantonUsersNode } from '../../../../../protocols/canton-users/schema.ts';
import { openDecodedArtifactStream } from '../../../../../vault/artifact.ts';
import type { VerifiedSet } from '../../../../../vault/verify/verified-set.ts';
import { requireNamedOrOnlyNode, UnknownNode } from '../../../../shared/config.ts';
import type { BaseContext } from '../../../../shared/context.ts';
import { openDecryption } from '../../../../shared/decryption.ts';
import { assertValidSet } from '../../../shared/planned-set.ts';

/** The node of the config with the participant's JSON Ledger API. Throws `UnknownNode`. */
export function requireCantonUsersNode(config: Config, name: string | undefined): CantonUsersNode {
  const nodes = config.nodes.filter(({ protocol }) => protocol === 'canton-users');
  if (nodes.length === 0) {
    throw new UnknownNode(
      'the config has no node of protocol canton-users',
      'Add one with the `ledgerApi` of the participant: docs/protocols/canton-users.md.',
    );
  }
  const node = requireNamedOrOnlyNode({ ...config, nodes }, name);
  if (!isSetNode(node)) throw new TypeError('a canton-users node cannot be a chain');
  return node as CantonUsersNode;
}

/** Reads the users document of a verified set. Rejects with `SetNotSound` or `UsersDamaged`. */
export async function readVerifiedUsers(
  ctx: BaseContext,
  set: VerifiedSet,
  vault: Vault,
  identity: string | undefined,
): Promise<UsersDocument> {
  assertValidSet(set);
  const [captured] = set.proof.artifacts;
  if (captured === undefined) throw new TypeError(`${set.report.set} has no file`);
  const decrypt = await openDecryption(ctx, identity);
  const bytes = Buffer.concat(await Array.fromAsync(openDecodedArtifactStream(vault, captured.artifact, decrypt)));
  return parseUsersDocument(bytes);
}
