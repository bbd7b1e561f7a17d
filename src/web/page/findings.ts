import type { Symptom } from '#core/checks/problems.ts';
import type { ActionJson } from '#features/console/contract.ts';

export const findCommand = ({ actions = [] }: Symptom) => actions.find((each) => each.type === 'command');

/** The button that does what a command with these arguments does. Undefined if there is none. */
export function toConsoleAction(args: readonly string[]): { action: ActionJson; label: string } | undefined {
  const name = args.at(-1) ?? '';
  switch (args.slice(0, -1).join(' ')) {
    case 'backup --node':
      return { action: { kind: 'backup', node: name }, label: `Back up ${name}` };
    case 'verify':
      return name.includes('/') ? { action: { kind: 'verify', backup: name }, label: `Verify ${name}` } : undefined;
    case 'restore test --node':
      return { action: { kind: 'restore-test', node: name }, label: `Test a restore of ${name}` };
    case 'deliver --member':
      return { action: { kind: 'deliver', member: name }, label: `Deliver to ${name}` };
    case 'members resume':
      return { action: { kind: 'resume', member: name }, label: `Resume ${name}` };
    default:
      return undefined;
  }
}
