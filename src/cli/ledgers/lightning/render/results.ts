import { quoteShellPath } from '#core/text/shell-quote.ts';
import { OLD_TABLE_PREFIX } from '#ledgers/lightning/replication/restore/readable.ts';
import type { StartCheck } from '#ledgers/lightning/replication/use-cases/check.ts';
import type { DatabaseRestore, ShipResult } from '#ledgers/lightning/replication/use-cases/json.ts';
import { formatLightningdArgsSuffix } from '#ledgers/lightning/replication/use-cases/local-node.ts';
import type { ExportedRecords } from '#ledgers/lightning/replication/use-cases/records.ts';
import type { PluginSetup } from '#ledgers/lightning/replication/use-cases/setup.ts';
import type { UploadedSnapshot } from '#ledgers/lightning/replication/use-cases/snapshot.ts';

export const formatSetupNextSteps = ({ file, steps }: PluginSetup): string[] => [
  `Wrote ${file}. Next steps:`,
  ...steps.flatMap(([step, ...lines], index) => [`${index + 1}. ${step}`, ...lines.map((line) => `     ${line}`)]),
];

export function formatStartCheck({ status, problems, open, hasSpool, repair }: StartCheck): string[] {
  const unchecked = open.map((each) => `Not checked: ${each}.`);
  if (status === 'UNGUARDED')
    return ['Do not start lightningd:', ...problems.map((each) => `  ${each}.`), ...unchecked];
  const spool = hasSpool ? ' or the local spool' : '';
  const verdict = `lightningd can start: each database change will be stored on the replica${spool} before the node continues.`;
  return [verdict, ...(repair === undefined ? [] : formatRepair(repair)), ...unchecked];
}

const formatRepair = ({ file, reason, version, kept, warnings }: NonNullable<StartCheck['repair']>): string[] => [
  `Restored ${file} to version ${version}: ${reason}.`,
  ...(kept === null ? [] : [`The old file is kept as ${kept}. Never start lightningd with it.`]),
  ...warnings,
];

export const formatSnapshotUploadedMessage = ({ file, version }: UploadedSnapshot, args: readonly string[]) => [
  `Sent ${file} to the replica: version ${version}.`,
  `Run \`ledgerhold lightning check${formatLightningdArgsSuffix(args)}\`: it says whether lightningd can start.`,
];

export function formatShipResult(result: ShipResult): string[] {
  const { node, version } = result;
  if (result.status === 'NOT_RESTORABLE') {
    return [
      `ALARM: ${node} has reached version ${result.newerVersion}, and the replica has only version ${version}`,
      '  → Stop the node, run `ledgerhold lightning snapshot`, and start it again.',
    ];
  }
  if (version === null) return [`Nothing to ship: the replica has no change of ${node} yet.`];
  return [`The vault is up to date: ${result.vault} has version ${version} of ${node}.`];
}

export function formatDatabaseRestore(result: DatabaseRestore, lightningdArgs: readonly string[]): readonly string[] {
  if (result.status === 'CLOSE_ONLY') return result.directions;
  if (result.status === 'PLACE_AWAY') {
    return [
      `Nothing was restored: ${result.why}.`,
      'It may have a newer state, and an older one would lose the funds of the channels.',
      `Make it reachable${result.places.includes('vault') ? ', or give its address with --vault' : ''}, and run this again. Only if it is lost for good:`,
      `  ledgerhold lightning restore --lost ${result.places.join(' ')}${formatLightningdArgsSuffix(lightningdArgs)}`,
    ];
  }
  const { file, node, nodeId, version, sha256, isStopped, warnings, steps } = result;
  return [
    `Restored ${file}. It is the newest database of ${node}: version ${version}${isStopped ? '' : ', as far as the replica knows'}.`,
    `  SHA-256 ${sha256}`,
    ...(nodeId === null ? [] : [`  node id ${nodeId}`]),
    ...warnings,
    'What to do now:',
    ...steps.map((step, index) => `  ${index + 1}. ${step}`),
  ];
}

export const formatRecordsExportedMessage = ({ file, version, at }: ExportedRecords): string[] => [
  `Wrote ${file}, for reading only: version ${version}, shipped at ${at}. The node may have made later changes.`,
  `Each table name has the prefix ${OLD_TABLE_PREFIX}, so that lightningd cannot use it. For example:`,
  `  sqlite3 ${quoteShellPath(file)} "SELECT * FROM ${OLD_TABLE_PREFIX}invoices"`,
];
