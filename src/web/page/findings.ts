import type { ActionJson, ViewData } from '../../features/console/contract.ts';

export type Finding = ViewData<'overview'>['assessment']['findings'][number];
type Group = readonly [Finding, ...Finding[]];

/** Findings have one cause if one check gives the same advice for them, apart from their subjects and numbers. */
export function groupByCause(findings: readonly Finding[]): Group[] {
  const getCause = ({ id, level, alarm, subject, message, remedy = message }: Finding): string =>
    [id, level, alarm, remedy.replaceAll(subject, '').replace(/\d+/g, '')].join(' ');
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
