import type { CliContext } from '../../cli/command.ts';
import { type ExitCode, getExitCode } from '../../cli/exit-codes.ts';
import type { EthereumNode } from '../../config/nodes.ts';
import { LedgerholdError } from '../../core/errors.ts';
import type { ByteFilter } from '../../core/ports.ts';
import type { Vault } from '../../core/vault.ts';
import type { LoadedConfig } from '../shared/config.ts';
import type { PreparedNode } from '../shared/nodes.ts';

/** A result of a check, in one line. */
export interface Finding {
  readonly level: 'ok' | 'warn' | 'fail' | 'unknown';
  readonly text: string;
  readonly remedy?: string;
  /** The exit code for this finding; default: 1 for `fail`, 3 for `unknown`, else 0. */
  readonly exit?: ExitCode;
}

/** A check that changes nothing. If it throws a `LedgerholdError`, that is its finding. */
export interface Check {
  readonly id: string;
  readonly title: string;
  run(context: CheckContext): Promise<readonly Finding[]>;
}

export interface CheckContext {
  readonly shell: CliContext;
  readonly loaded: LoadedConfig;
  readonly vault: Vault;
  /** Enabled nodes with known addresses. The others are a finding already. */
  readonly nodes: readonly PreparedNode[];
  /** Enabled chains, or the named one. */
  readonly chains: readonly EthereumNode[];
  /** Copies of the public key that are kept elsewhere, if given. */
  readonly publicKeys: readonly string[] | undefined;
  /** Decrypts with the given identity, if any. */
  readonly decrypt: ByteFilter | undefined;
}

export const ok = (text: string): Finding => ({ level: 'ok', text });
export const warn = (text: string, remedy: string): Finding => ({ level: 'warn', text, remedy });
export const fail = (text: string, remedy: string): Finding => ({ level: 'fail', text, remedy });
export const unknown = (text: string, remedy: string): Finding => ({ level: 'unknown', text, remedy });

export const weightOf = ({ level, exit }: Finding): ExitCode =>
  exit ?? (level === 'fail' ? 1 : level === 'unknown' ? 3 : 0);

/** The findings of `find`, or its `LedgerholdError` as a finding. */
export async function findingsOf(find: () => Promise<readonly Finding[]>): Promise<readonly Finding[]> {
  try {
    return await find();
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    const exit = getExitCode(error);
    const text = `${error.name}: ${error.message}`;
    return [{ level: error.kind === 'unknown' ? 'unknown' : 'fail', text, remedy: error.remedy, exit }];
  }
}
