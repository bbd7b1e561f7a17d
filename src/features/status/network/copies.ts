import * as z from 'zod';
import { readOrElse } from '#core/errors.ts';
import { DatabaseCopy, isCopyOverdue } from '#core/restore/database-copy.ts';
import type { Vault } from '#core/vault.ts';
import { readOpenCopies } from '#vault/records/database-copies.ts';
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

/** The copies of the nodes that `isMeant` accepts. */
export function selectCopies(all: OpenCopies | undefined, isMeant: (node: string) => boolean): OpenCopies | undefined {
  return all && { ...all, answer: all.answer.filter(({ node }) => isMeant(node)) };
}

/** The copies of all nodes. Undefined without `aws`, where none can exist. */
export async function readCopies(ctx: Context, vault: Vault): Promise<OpenCopies | undefined> {
  if (ctx.config.aws === undefined) return undefined;

  const read = async (): Promise<OpenCopies> => {
    const answer = (await readOpenCopies(vault)).map((copy) => ({
      ...copy,
      isOverdue: isCopyOverdue(copy, ctx.clock.now()),
      remove: ctx.formatCommand(['restore', 'remove', copy.name]),
    }));
    return { answer };
  };
  return readOrElse(read, ({ message }) => ({ answer: [], unasked: message }));
}
