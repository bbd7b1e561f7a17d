import type { Finding } from '#core/verify/proof.ts';
import type { SetReport } from '#core/verify/verify-report.ts';
import type { CommandResult } from '../command.ts';

/** Shows the output of a command. Throws if its exit code is not the expected one. */
export type RunDemoStep = (
  title: string,
  exit: number,
  command: () => Promise<CommandResult>,
) => Promise<CommandResult>;

/** Adds a row to the summary. */
export type AddRow = (row: string) => void;

/** The damage to a vault, the findings of `verify`, and the repair after which `verify` has passed. */
export interface DemoDamage {
  readonly what: string;
  readonly found: CommandResult;
  readonly repair: string;
}

/** The violations that `verify` has found. */
export function listViolations({ data }: DemoDamage['found']): string[] {
  const { sets, findings } = data as { sets: readonly SetReport[]; findings: readonly Finding[] };
  const all = [...findings, ...sets.flatMap((set) => set.findings)];
  return all.filter(({ level }) => level === 'violation').map(({ text }) => text);
}
