import { readFile } from 'node:fs/promises';
import { type CheckFinding, toOkFinding, toWarnFinding } from '#core/checks/results.ts';
import { getServiceUnitFile, listLoginFolders } from '../../setup/paths.ts';
import type { CheckContext } from '../check.ts';

/** A password command that works here can fail under the unit beside the config, where the home folder is read-only. */
export async function checkPasswordCommandsUnderUnit(ctx: CheckContext): Promise<CheckFinding[]> {
  const components = ctx.nodes.flatMap(({ node }) => Object.values(node.components));
  const commands = components
    .flatMap(({ postgres, dumpFrom }) => [postgres, dumpFrom])
    .flatMap((login) => login?.password?.command ?? []);
  if (commands.length === 0) return [];
  const file = getServiceUnitFile(ctx.resolvePath(ctx.configFile));
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- it only adds advice about the unit that `init` wrote
  const unit = await readFile(file, 'utf8').catch(() => '');
  if (!/^ProtectSystem=strict/m.test(unit)) return [];
  const writable = [...unit.matchAll(/^ReadWritePaths=(.*)/gm)].map(([, paths]) => paths).join(' ');
  const toRemedy = (folder: string) => `Add \`ReadWritePaths=${folder}\` to [Service] there, and restart the service.`;
  const text = `${file} makes the home folder read-only`;
  const words = commands.flatMap((command) => command.split(/[^\w-]+/));
  const used = listLoginFolders(ctx.childEnv).filter(({ program }) => words.includes(program));
  if (used.length === 0)
    return [
      {
        ...toOkFinding(`${text}, so a password command cannot write a cache there`),
        remedy: `If your command writes files, name their folder. ${toRemedy('FOLDER')}`,
      },
    ];
  return used
    .filter(({ folder }) => !writable.includes(folder))
    .map(({ program, folder }) =>
      toWarnFinding(
        'PASSWORD_COMMAND_FAILS_IN_SERVICE',
        `${text}, so ${program} fails in the service`,
        toRemedy(folder),
      ),
    );
}
