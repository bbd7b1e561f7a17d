/** The watchdog's part in MACHINE_SILENT. CloudWatch itself notices that a machine's reports are missing. */

import { MESSAGES_PREFIX } from '#core/checks/messages.ts';
import type { Gauges } from '#core/ports.ts';
import type { Vault } from '#core/vault.ts';
import type { CheckedNode } from '#vault/checks/ports.ts';
import { findMachineDeadline, type WaitPorts } from '#vault/checks/waits.ts';

/** When the watchdog first saw a machine's node. Nothing else in the vault dates a node whose machine never starts. */
export async function readFirstSight(vault: Vault, node: string): Promise<Date | undefined> {
  const key = `${MESSAGES_PREFIX}machines/${node}.json`;
  const known = await vault.stat(key);
  if (known !== undefined) return known.modifiedAt;

  await vault.putOnce(key, Buffer.from('{}'));
  return (await vault.stat(key))?.modifiedAt;
}

/** Reports in the place of a machine that is not expected to run. */
export async function standInForMachine(node: CheckedNode, ports: WaitPorts, gauges: Gauges): Promise<void> {
  if ((await findMachineDeadline(node, ports)) === undefined) return;

  gauges.set('MachineChecks', 1, { network: ports.inspector.network, node: node.name });
}
