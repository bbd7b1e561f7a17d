import { quoteShellArg as quote } from '#core/text/shell-quote.ts';
import type { ConfigValues } from './config-values.ts';
import type { ServerShell } from './server-shell.ts';

/**
 * A server stops reading its log if one of these is lower than on the server that wrote the log ("Hot Standby",
 * PostgreSQL manual). `label` is the name that `pg_controldata` prints.
 */
const LIMITS = [
  { name: 'max_connections', label: 'max_connections', byDefault: 100 },
  { name: 'max_worker_processes', label: 'max_worker_processes', byDefault: 8 },
  { name: 'max_wal_senders', label: 'max_wal_senders', byDefault: 10 },
  { name: 'max_prepared_transactions', label: 'max_prepared_xacts', byDefault: 0 },
  { name: 'max_locks_per_transaction', label: 'max_locks_per_xact', byDefault: 64 },
] as const;

export type Limits = readonly (readonly [name: string, value: string])[];

/**
 * The limits in a data folder's control file: those of the log that it has written or read last. `tools` is the folder
 * of PostgreSQL's programs. Empty if the file cannot be read.
 */
export async function readLoggedLimits(shell: ServerShell, tools: string, data: string): Promise<Limits> {
  const output = await shell(`LC_ALL=C ${quote(`${tools}/pg_controldata`)} -D ${quote(data)} 2>/dev/null || true`);
  // The values of a damaged file are arbitrary.
  if (output.includes('WARNING')) return [];

  return LIMITS.flatMap(({ name, label }) => {
    const value = new RegExp(`^${label} setting: +(\\d+)`, 'm').exec(output)?.[1];
    return value === undefined ? [] : [[name, value] as const];
  });
}

/** Those of the logged limits that are higher than the configured ones. */
export const selectHigherLimits = (logged: Limits, configured: ConfigValues): Limits =>
  logged.filter(([name, value]) => {
    const current = configured.get(name) ?? LIMITS.find((each) => each.name === name)?.byDefault;
    return Number(value) > Number(current);
  });

export const formatLimits = (limits: Limits): string => limits.map(([name, value]) => `${name} = ${value}`).join(', ');
