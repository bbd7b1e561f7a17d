import type { NetworkPlan } from '../../../core/restore/network-plan.ts';
import type { Command, Target } from '../../../core/restore/plan.ts';
import type { NamesNow } from '../../../features/restore/apply/names-now.ts';

export function targetText(target: Target, now: NamesNow | undefined): string {
  switch (target.kind) {
    case 'file':
      return `as a file, by \`${target.how}\``;
    case 'node':
      return `into the node that runs at ${target.at}; what it has already stays`;
    case 'volume':
      return `database ${target.database} on ${target.server}, with its volume from the snapshot ${target.snapshot}`;
    case 'rds':
      if (target.log !== undefined) {
        return `as it was at ${target.log.to}, as ${target.beside}; ${target.log.source} does not change`;
      }
      return `snapshot ${target.snapshot.id} as ${target.beside}; ${target.snapshot.source} does not change`;
    case 'database': {
      const { beside, keptAs } = now ?? target;
      const old = keptAs === null ? 'there is no old one' : `the old one is kept as ${keptAs}`;
      return `database ${target.database} on ${target.server}; restored as ${beside}, ${old}`;
    }
  }
}

export const list = (title: string, lines: readonly string[]): string[] =>
  lines.length === 0 ? [] : ['', title, ...lines.map((line) => `  - ${line}`)];

/** Commands to paste, each below its purpose. A step without a command is one line. */
export const commands = (title: string, steps: readonly Command[]): string[] =>
  steps.length === 0
    ? []
    : [
        '',
        title,
        ...steps.flatMap(({ run, why }) =>
          run.startsWith('#') ? [`  ${comment(`${run.slice(2)}: ${why}`)}`] : [`  ${comment(why)}`, `  ${run}`],
        ),
      ];

/** zsh runs a pasted comment as a command, so it must have no special characters. */
const comment = (text: string): string => `# ${text.replaceAll(';', ',').replaceAll(/[`'"$&|<>()\\]/g, '')}`;

export const FORESEEN = {
  before: 'Run this on the server first, as a superuser:',
  after:
    'Left out unless the configuration has `superuser` beside `url`. A superuser can also run it in the restored database:',
};

export const foreseenText = (foreseen: NonNullable<NetworkPlan['foreseen']>, when: 'before' | 'after'): string[] =>
  commands(
    FORESEEN[when],
    foreseen
      .filter((each) => each.when === when)
      .map(({ component, what, why, make }) => ({
        run: make.replaceAll('\n', '\n  '),
        why: `${component}: ${what}: ${why}`,
      })),
  );
