import type { ActionJson, ViewData } from '../../features/console/contract.ts';

export type Finding = ViewData<'overview'>['assessment']['findings'][number];
type Group = readonly [Finding, ...Finding[]];

export const findCommand = ({ actions = [] }: Finding) => actions.find((each) => each.type === 'command');

/**
 * Findings have one cause if they are of one kind and need the same, apart from their subjects and numbers. Their kind is
 * what they wait for, or their alarm. Many checks share `CHECK_FAILED`, so that says nothing.
 */
function getCause(finding: Finding): string {
  const { id, level, alarm, waits, subject, message, remedy = message } = finding;
  const kind = waits?.for ?? (alarm === undefined || alarm === 'CHECK_FAILED' ? id : alarm);
  return [level, kind, (findCommand(finding)?.text ?? remedy).replaceAll(subject, '').replace(/\d+/g, '')].join(' ');
}

export function groupByCause(findings: readonly Finding[]): Group[] {
  return [...Map.groupBy(findings, getCause).values()].flatMap(([first, ...others]) =>
    first === undefined ? [] : [[first, ...others] as const],
  );
}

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
