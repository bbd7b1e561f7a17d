import type { CliContext } from '../../../cli/command.ts';
import { nodeRunbook } from '../../../cli/render/restore/node-runbook.ts';
import { OTHER_NODES, type Planned } from '../../../cli/render/restore/plan.ts';
import { section } from '../../../cli/render/restore/runbook.ts';
import { quoteShellPath } from '../../../core/shell-quote.ts';
import { writeNewFile } from '../../shared/new-file.ts';
import { ownCommand } from '../../shared/own-command.ts';
import { resolveUserPath } from '../../shared/paths.ts';

/** Writes the restore of one node as a page beside its plan. Resolves to the name of the page. */
export async function writeRunbook(shell: CliContext, planned: Planned): Promise<string> {
  const { plan, file } = planned;
  const replaces = plan.components.some(({ target }) => target.kind === 'database' || target.kind === 'rds');
  const page = `${file.replace(/\.json$/, '')}.md`;
  const lines = nodeRunbook({
    planned,
    undo: replaces ? ownCommand(shell, ['restore', 'apply', quoteShellPath(file), '--fenced', '--undo']) : undefined,
  });
  const others = planned.network?.aboutOthers ?? [];
  const firstSection = lines.findIndex((line) => line.startsWith('## ')) - 1;
  if (others.length > 0)
    lines.splice(firstSection, 0, ...section('Other nodes', [OTHER_NODES, '', ...others.map((text) => `- ${text}`)]));
  await writeNewFile(resolveUserPath(shell.cwd, page), `${lines.join('\n').replaceAll(/\n{3,}/g, '\n\n')}\n`);
  return page;
}
