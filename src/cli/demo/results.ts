import type { Finding } from '../../core/proof.ts';
import type { SetReport } from '../../vault/verify/verify.ts';
import type { CommandResult } from '../command.ts';

/** Shows the output of a command. Throws if its exit code is not the expected one. */
export type Show = (title: string, exit: number, command: () => Promise<CommandResult>) => Promise<CommandResult>;

/** The damage to a vault, and the findings of `verify`. */
export interface Damage {
  readonly what: string;
  readonly found: CommandResult;
}

/** The results of the members' parts. */
export interface MembersShown {
  readonly away: CommandResult;
  readonly whole: CommandResult;
  /** By member. */
  readonly verified: Readonly<Record<string, CommandResult>>;
}

/** The results of the chain's parts. */
export interface ChainShown {
  readonly first: CommandResult;
  readonly stalled: CommandResult;
  readonly second: CommandResult;
  readonly members: MembersShown;
  readonly verify: CommandResult;
  /** Undefined without geth. */
  readonly drill: CommandResult | undefined;
}

export interface RestoreShown {
  readonly plan: CommandResult;
  readonly apply: CommandResult;
  /** The error of the node's own query after the damage. */
  readonly damage: string;
  /** The participant's ledger end: before the damage, after the restore, and after more work. */
  readonly offsets: { readonly lost: bigint; readonly restored: bigint; readonly reached: bigint };
}

/** The results of all parts, and the time. */
export interface Shown {
  readonly backup: CommandResult;
  readonly verify: CommandResult;
  readonly flipped: Damage;
  readonly reversed: Damage;
  readonly drill: CommandResult;
  /** Undefined without nodes for a chain. */
  readonly chain: ChainShown | undefined;
  /** Undefined with PGlite. */
  readonly restore: RestoreShown | undefined;
  readonly milliseconds: number;
}

/** The violations that `verify` has found. */
export function violationsOf({ data }: Damage['found']): string[] {
  const { sets, findings } = data as { sets: readonly SetReport[]; findings: readonly Finding[] };
  const all = [...findings, ...sets.flatMap((set) => set.findings)];
  return all.filter(({ level }) => level === 'violation').map(({ text }) => text);
}
