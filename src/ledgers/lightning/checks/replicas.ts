import { access, constants } from 'node:fs/promises';
import { join } from 'node:path';
import { type CheckFinding, toFailFinding, toSkippedFinding } from '#core/checks/results.ts';
import type { LedgerCheck } from '#features/checks/ledger.ts';
import { getFileErrorCodeOrFallback } from '#io/system/file-errors.ts';
import { readNodeOptions } from '#protocols/lightning/socket.ts';
import { getSetLedger } from '#protocols/registry.ts';
import { SETTINGS_FILE } from '../replication/plugin/settings.ts';
import { findSpoolOrReplicaFault } from '../replication/use-cases/faults.ts';
import { listPluginWarnings } from '../replication/use-cases/plugin-warnings.ts';

/** Checks that a Lightning node's replica is reachable and could replace the node. The plugin alone protects nothing. */
export const replicasCheck: LedgerCheck = {
  forEach: ({ protocol }) => protocol === 'lightning',
  run: async ({ nodes }) => {
    const findings: CheckFinding[] = [];
    for (const { node } of nodes) {
      const folder = getSetLedger(node.protocol).getReplicationFolder?.(node);
      if (folder === undefined) continue;
      if (await isClosedToUser(join(folder, SETTINGS_FILE))) {
        findings.push(
          toSkippedFinding(
            'REPLICA_SETTINGS_UNREAD',
            `this user may not read the settings of ${node.name}`,
            'Run this as its user.',
          ),
        );
        continue;
      }
      const fault = await findSpoolOrReplicaFault(folder);
      if (fault !== undefined)
        findings.push({
          ...toFailFinding('REPLICA_FAULT', `${node.name}: ${fault.what}`, fault.remedy),
          occurrence: fault.code,
        });

      for (const warning of await listPluginWarnings(folder, (await readNodeOptions(folder)) ?? []))
        findings.push({ ...warning, text: `${node.name}: ${warning.text}` });
    }
    return findings;
  },
};

/** The settings have a private key, so only the node's user can read them. That is no fault of the replica. */
const isClosedToUser = (file: string): Promise<boolean> =>
  access(file, constants.R_OK).then(
    () => false,
    (error: unknown) => getFileErrorCodeOrFallback(error) === 'EACCES',
  );
