import { DUMP } from '#core/kinds/dump.ts';
import { FILE } from '#core/kinds/file.ts';
import { getKindOfArtifact } from '#core/kinds/kinds.ts';
import type { Command, RestorePlan } from '#core/restore/plan.ts';
import { byHand } from '#core/restore/steps.ts';
import type { RestoreKind } from '../../contracts/kind.ts';
import { formatExtractComponentCommand } from '../../shared/commands.ts';
import { openFileTest } from './test.ts';

/** Takes whatever no other kind restores, such as a dump without the config. */
export const fileKind: RestoreKind = {
  target: 'file',
  plan: {
    chooseTargets: ({ ctx, vault, set, identity }) =>
      set.proof.artifacts.map(({ component, artifact: { encodings } }) => {
        const file = { vault, set: set.report.set, component, file: 'FILE', encodings, identity };
        return { component, target: { how: formatExtractComponentCommand(ctx, file) } };
      }),
  },
  listDirections: listManualDirections,
  test: { of: FILE, open: openFileTest },
};

function listManualDirections({ components }: RestorePlan): Command[] {
  const files = components.flatMap(({ component, target }) =>
    target.kind === 'file' ? byHand(`get ${component}`, 'use the command that is listed with it above') : [],
  );
  const load = byHand(
    'restore each dump as a superuser, with `pg_restore --create --dbname=postgres FILE`',
    'this also creates the database, with its settings and permissions. If the server has a database of that name, rename it first, or pg_restore writes into it. pg_restore skips what the server refuses, so correct its errors before you start the node',
  );
  return components.some(({ artifact }) => getKindOfArtifact(artifact) === DUMP) ? [...files, load] : files;
}
