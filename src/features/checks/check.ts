import type { EthereumNode } from '../../config/nodes.ts';
import { type ErrorKind, LedgerholdError } from '../../core/errors.ts';
import type { ByteFilter } from '../../core/ports.ts';
import type { Vault } from '../../core/vault.ts';
import type { Context } from '../shared/context.ts';
import type { PreparedNode } from '../shared/nodes.ts';

/** A result of a check, in one line. */
export interface CheckFinding {
  readonly level: 'ok' | 'warn' | 'fail' | 'unknown';
  readonly text: string;
  readonly remedy?: string;
  /** What kind of problem this is. Default: `violation` for the level `fail`, `unknown` for the level `unknown`. */
  readonly kind?: ErrorKind;
}

export type Finding = CheckFinding;

/** A read-only check. A `LedgerholdError` that it throws is reported as its finding. */
export interface Check {
  readonly id: string;
  readonly title: string;
  run(ctx: CheckContext): Promise<readonly CheckFinding[]>;
}

export interface CheckContext extends Context {
  readonly vault: Vault;
  /** Enabled nodes whose addresses were resolved. The `config` check has already reported the others. */
  readonly nodes: readonly PreparedNode[];
  /** Enabled chains, or the named one. */
  readonly chains: readonly EthereumNode[];
  /** Copies of the public key that are kept elsewhere, if given. */
  readonly publicKeys: readonly string[] | undefined;
  /** Decrypts with the given identity, if any. */
  readonly decrypt: ByteFilter | undefined;
}

export const toOkFinding = (text: string): CheckFinding => ({ level: 'ok', text });
export const toWarnFinding = (text: string, remedy: string): CheckFinding => ({ level: 'warn', text, remedy });
export const toFailFinding = (text: string, remedy: string): CheckFinding => ({ level: 'fail', text, remedy });
export const toUnknownFinding = (text: string, remedy: string): CheckFinding => ({ level: 'unknown', text, remedy });

/** The kind of problem that a finding reports. Undefined for the levels `ok` and `warn`. */
export function getProblemKind({ level, kind }: CheckFinding): ErrorKind | undefined {
  if (level === 'fail') return kind ?? 'violation';
  return level === 'unknown' ? 'unknown' : undefined;
}

/** Returns the findings of `find`. If it throws a `LedgerholdError`, returns that error as the only finding. */
export async function catchErrorAsFinding(
  find: () => Promise<readonly CheckFinding[]>,
): Promise<readonly CheckFinding[]> {
  try {
    return await find();
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    const { kind, remedy } = error;
    const text = `${error.name}: ${error.message}`;
    return [{ level: kind === 'unknown' ? 'unknown' : 'fail', text, remedy, kind }];
  }
}
