import * as z from 'zod';
import { readOrElse } from '../../../core/errors.ts';
import { DatabaseCopy, isCopyOverdue } from '../../../core/restore/database-copy.ts';
import type { Vault } from '../../../core/vault.ts';
import { readOpenCopies } from '../../../vault/records/database-copies.ts';
import type { Context } from '../../shared/context.ts';

export const OpenCopyJson = z.object({
  ...DatabaseCopy.shape,
  /** The stack should have deleted it. */
  isOverdue: z.boolean(),
  /** The command that removes the copy. */
  remove: z.string(),
});

/** What `restore copy` has created of a node and is not removed, or why that could not be read. */
export interface OpenCopies {
  readonly answer: z.infer<typeof OpenCopyJson>[];
  readonly unasked?: string;
}

/** The copies of nodes other than `shown`, such as one that has left the config. Undefined without `aws`. */
export async function readOtherCopies(
  ctx: Context,
  vault: Vault,
  shown: readonly { readonly node: string }[],
): Promise<OpenCopies | undefined> {
  if (ctx.config.aws === undefined) return undefined;

  const all = await readCopies(ctx, vault);
  return { ...all, answer: all.answer.filter((copy) => !shown.some(({ node }) => node === copy.node)) };
}

/** The copies of one node, or of all. */
export async function readCopies(ctx: Context, vault: Vault, node?: string): Promise<OpenCopies> {
  const read = async (): Promise<OpenCopies> => {
    const answer = (await readOpenCopies(vault, node)).map((copy) => ({
      ...copy,
      isOverdue: isCopyOverdue(copy, ctx.clock.now()),
      remove: ctx.formatCommand(['restore', 'remove', copy.name]),
    }));
    return { answer };
  };
  return readOrElse(read, ({ message }) => ({ answer: [], unasked: message }));
}
