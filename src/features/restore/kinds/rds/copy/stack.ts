import { getStackName } from '#core/aws/deployed-names.ts';
import { defineError } from '#core/errors.ts';
import { COPY_REMOVER_OUTPUT } from '#core/restore/database-copy.ts';
import type { RdsLocation } from '#core/restore/other-region.ts';
import type { Context } from '#features/shared/context.ts';
import { readCallerName } from '#features/shared/requests/caller.ts';
import type { ListedCopy } from '#vault/records/database-copies.ts';

export const NoCopyStack = defineError('NoCopyStack', 'usage', (why: string) => [
  `a copy needs a stack that deletes it, and ${why}`,
  'Deploy the network with this version of Ledgerhold, and name its stack with --stack.',
]);

/** The stack in whose account copies are created, and which deletes them. */
export interface CopyStack extends RdsLocation {
  /** Resolves to the databases that RDS cannot delete yet. Rejects with `CopyNotRemoved`. */
  remove(copy: Pick<ListedCopy, 'node' | 'name'>): Promise<readonly string[]>;
}

/** Rejects with `NoCopyStack` or `StackUnreadable`. */
export async function openCopyStack(ctx: Context): Promise<CopyStack> {
  const { aws, network } = ctx.config;
  if (aws === undefined) throw new NoCopyStack('the config has no `aws`');

  const { account, region } = aws;
  const stack = ctx.stack ?? getStackName(network, { group: 1 });
  const { readStackOutputs } = await import('#aws/deployment/stack-config.ts');
  const [remover] = await readStackOutputs(stack, region, COPY_REMOVER_OUTPUT);
  if (remover === undefined) throw new NoCopyStack(`${stack} was deployed with an earlier version`);

  const remove: CopyStack['remove'] = async ({ node, name }) => {
    const { invokeCopyRemover } = await import('#aws/deployment/copy-remover.ts');
    return invokeCopyRemover(remover, region, { node, name, by: await readCallerName(ctx) });
  };
  return { account, region, remove };
}
