import type { Finding } from '../../core/proof.ts';
import type { SetReport } from '../../core/verify-report.ts';
import type { CommandResult } from '../command.ts';

/** Shows the output of a command. Throws if its exit code is not the expected one. */
export type RunDemoStep = (
  title: string,
  exit: number,
  command: () => Promise<CommandResult>,
) => Promise<CommandResult>;

/** What was done on the days before the demo's own. */
export interface HistoryResults {
  readonly days: number;
  readonly backups: number;
}

/** The damage to a vault, and the findings of `verify`. */
export interface DemoDamage {
  readonly what: string;
  readonly found: CommandResult;
}

/** The command results of the demo steps that deliver chain backups to consortium members. */
export interface MemberResults {
  readonly away: CommandResult;
  readonly whole: CommandResult;
  /** The result of verifying each member's delivered files, keyed by member id. */
  readonly verified: Readonly<Record<string, CommandResult>>;
}

/** The command results of the demo steps that back up, verify and drill the Ethereum chain. */
export interface ChainResults {
  readonly first: CommandResult;
  readonly stalled: CommandResult;
  readonly second: CommandResult;
  readonly members: MemberResults;
  readonly verify: CommandResult;
  /** The result of the chain's restore drill. Undefined if no suitable geth is installed. */
  readonly drill: CommandResult | undefined;
}

export interface RestoreResults {
  readonly plan: CommandResult;
  readonly apply: unknown;
  /** A line for each step of the recovery. */
  readonly steps: readonly string[];
  /** The error of the node's own query after the damage. */
  readonly damage: string;
  /** The participant's ledger end: before the damage, after the restore, and after more work. */
  readonly offsets: { readonly lost: bigint; readonly restored: bigint; readonly reached: bigint };
}

/** The results of all parts of the demo, and its total duration. */
export interface DemoResults {
  readonly history: HistoryResults;
  readonly backup: CommandResult;
  readonly verify: CommandResult;
  readonly flipped: DemoDamage;
  readonly reversed: DemoDamage;
  readonly drill: CommandResult;
  /** Undefined if the chain steps were skipped because anvil is not installed. */
  readonly chain: ChainResults | undefined;
  /** Undefined if the restore steps were skipped because the demo ran on PGlite instead of PostgreSQL. */
  readonly restore: RestoreResults | undefined;
  readonly milliseconds: number;
}

/** The violations that `verify` has found. */
export function listViolations({ data }: DemoDamage['found']): string[] {
  const { sets, findings } = data as { sets: readonly SetReport[]; findings: readonly Finding[] };
  const all = [...findings, ...sets.flatMap((set) => set.findings)];
  return all.filter(({ level }) => level === 'violation').map(({ text }) => text);
}
