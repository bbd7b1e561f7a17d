import { parse } from 'yaml';
import type { Vault } from '#core/vault.ts';
import { listVaultSubfolderNames } from '#vault/logs/manifests.ts';
import { readManifestsNewestFirst } from '#vault/sets/newest.ts';
import { UsageError } from '../shared/usage-error.ts';
import { PROTOCOLS_WITH_EXAMPLE, RECIPIENT_PLACEHOLDER, readExample } from './create-config.ts';
import { describeStoredChain } from './stored-chain.ts';

/** For a vault without a config: the example of the node's ledger, with all that the vault says. */
export async function draftFromExample(
  vault: Vault,
  network: string,
  node: string | undefined,
  { recipients, publicKeys }: Readonly<Record<'recipients' | 'publicKeys', readonly string[]>>,
) {
  const names = [...(await listVaultSubfolderNames(vault, 'chain')), ...(await listVaultSubfolderNames(vault))];
  const name = names.find((each) => each === (node ?? each));
  if (name === undefined)
    throw new UsageError(
      `${vault.url} has no backup${node === undefined ? '' : ` of ${node}`}`,
      `Its nodes: ${names.join(', ') || 'none'}.`,
    );
  const newest = (await readManifestsNewestFirst(vault, name).next()).value;
  const { example } = await readExample(
    PROTOCOLS_WITH_EXAMPLE.find((each) => each === (newest?.value.protocol ?? 'ethereum')) ?? 'canton',
  );
  // The example's retention would delete backups by a rule that nobody chose.
  const { retention: _, members: __, nodes, ...rest } = parse(example);
  const encryption = { recipients: recipients.length > 0 ? recipients : [RECIPIENT_PLACEHOLDER] };
  const described = { ...nodes[0], name, ...(await describeStoredChain(vault, name, publicKeys)) };
  return { ...rest, network, ...(rest.encryption !== 'none' && { encryption }), nodes: [described] };
}
