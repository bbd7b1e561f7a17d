import { readOrElse } from '#core/errors.ts';
import { createNotes } from '#core/restore/notes/notes.ts';
import type { Context } from '../../shared/context.ts';
import type { Recovery } from '../contracts/recovery.ts';
import { checkDeploymentUp } from '../deployment/control.ts';

/** A warning for each node that a new recovery would find running, as after a mistyped name or on the wrong machine. */
export async function describeRunningNodes(ctx: Context, { nodes, steps }: Recovery): Promise<string[]> {
  const warnings: string[] = [];
  for (const node of nodes) {
    const deployed = await checkDeploymentUp(ctx, node);
    if (deployed?.state === 'not-done') continue;
    const check = async (verb: string) => {
      const step = steps.find(({ id }) => id === `${verb}-${node}` || id === `${verb}-node`);
      const state = { ctx, identity: undefined, notes: createNotes() };
      // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the run's stop step reads the same, and reports a failure
      return readOrElse(
        async () => step?.check?.(state),
        () => undefined,
      );
    };
    const stopped = await check('stop');
    const answers = stopped === undefined ? (await check('start'))?.state === 'done' : stopped.state === 'not-done';
    if (!answers && deployed?.state !== 'done') continue;
    const sign = answers && stopped?.detail ? `: ${stopped.detail}` : '';
    warnings.push(
      `${node} is running, and may be well${sign}. This recovery changes the live node. To rehearse one, use \`ledgerhold restore test\``,
    );
  }
  return warnings;
}
