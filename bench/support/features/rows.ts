import type { FunctionName } from './function-child.ts';
import type { VaultKind } from './vaults.ts';

interface CommandRow {
  readonly through: 'command';

  readonly line: string;
  /** Commands that run first, and are not measured. */
  readonly after?: readonly string[];
  /** What its output must show, if its exit code does not say whether it has done its work. */
  readonly shows?: RegExp;
}

interface ConsoleRow {
  readonly through: 'console';
  /** Below `/api/`. */
  readonly route: string;
}

interface FunctionRow {
  readonly through: 'function';
  readonly name: FunctionName;
}

type Call = CommandRow | ConsoleRow | FunctionRow;
export type Row = Call & { readonly vault: VaultKind };

export function describeRow(row: Row): string {
  if (row.through === 'console') return row.route;
  return row.through === 'command' ? row.line : row.name;
}

const commands = (...lines: string[]): Call[] => lines.map((line) => ({ through: 'command', line }));
const views = (...names: string[]): Call[] => names.map((name) => ({ through: 'console', route: `views/${name}` }));
const functions = (...names: FunctionName[]): Call[] => names.map((name) => ({ through: 'function', name }));
const inVault = (vault: VaultKind, calls: readonly Call[]): Row[] => calls.map((call) => ({ ...call, vault }));

/** The first tick tests the server, and writes the summary of this copy of the vault. */
const IDLE_TICK: Call = { through: 'command', line: 'serve --once', after: ['serve --once'] };

/** It exits with an error, because the nodes' databases are unreachable. */
const CHECK: Call = { through: 'command', line: 'status --check', shows: /node-1/ };

/** It exits with an error, because these vaults have no second copy. */
const REPORT: Call = { through: 'command', line: 'report', shows: /Wrote and signed/ };

const ADD_MEMBER = 'members add new --folder member --deliver';

export const ROWS: readonly Row[] = [
  ...inVault('years', [...commands('restore plan', 'restore plan --set 5 --accept old'), ...views('overview')]),
  ...inVault('log', [
    { through: 'command', line: 'restore plan --at latest', shows: /by its log/ },
    ...commands('status'),
  ]),
  ...inVault('backups', [
    ...commands('restore plan --lost node-1', 'status', 'doctor', 'plan', 'list', 'show latest'),
    CHECK,
    { through: 'command', line: 'restore run --dry-run', shows: /✓ Check the backup/ },
    ...commands('verify', 'hold node-1/5 --reason audit'),
    REPORT,
    { through: 'console', route: 'state' },
    ...views('overview', 'days', 'backup?node=node-1&seq=5'),
    ...views(...['backups', 'trend', 'retention', 'recovery', 'steps'].map((name) => `${name}?node=node-1`)),
    ...functions('claim-slot', 'watchdog', 'read-back', 'write-report'),
  ]),
  ...inVault('chain', [
    ...commands('restore plan', 'status', 'backup', 'history', 'members list'),
    { through: 'command', line: 'deliver', after: [ADD_MEMBER], shows: /1 of 1 member has received all/ },
    { through: 'command', line: 'members check new', after: [ADD_MEMBER, 'deliver'] },
    REPORT,
    ...views('overview', 'chain?node=chain', 'members'),
    ...functions('watchdog', 'list-members'),
  ]),
  ...inVault('pruned', [...commands('restore plan', 'prune'), IDLE_TICK, ...functions('retain-node')]),
  ...inVault('nodes', [
    ...commands('restore plan --node node-1', 'status', 'doctor'),
    CHECK,
    ...functions('watchdog', 'warm watchdog'),
  ]),
];
