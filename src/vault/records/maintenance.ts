import { MAX_MAINTENANCE_SECONDS, type Maintenance, MaintenanceRecord } from '#core/alarms/maintenance.ts';
import { defineError } from '#core/errors.ts';
import { MAX_SEQ, type NetworkName, toInstant } from '#core/names.ts';
import { isInFuture } from '#core/time/future.ts';
import type { Vault } from '#core/vault.ts';
import { NEWEST_KEYS } from '../access/listing.ts';
import { getMaintenanceKey, MAINTENANCE_PREFIX, parseKeyNumber } from '../layout/layout.ts';
import { initOrAssertVaultNetwork } from '../logs/format.ts';
import { appendToLog, describeBlockedLog } from '../logs/numbered.ts';
import {
  type EvidenceReader,
  readIfTrusted,
  resolveTrustedKeys,
  type SigningPorts,
  storeSignerPublicKey,
  type Trust,
} from '../logs/trust.ts';

export const MaintenanceBlocked = defineError('MaintenanceBlocked', 'violation', describeBlockedLog);

/**
 * The latest maintenance of each node, under way or over. Empty if the newest record cannot be verified: an older one
 * never stands in, because the newest may have ended it. Takes one request, and two more if there is a record.
 */
export async function readMaintenance(reader: EvidenceReader, now: Date): Promise<readonly Maintenance[]> {
  return (await readNewestRecord(reader, now)).nodes;
}

/** Like `readMaintenance`, but asks for the trusted keys only if the vault has a record. */
export async function readMaintenanceIfAny(
  vault: Vault,
  readKeys: () => Promise<readonly string[]>,
  now: Date,
): Promise<readonly Maintenance[]> {
  for await (const n of listNumbersNewestFirst(vault, NEWEST_KEYS))
    return readRecord({ vault, network: undefined, trust: await resolveTrustedKeys(vault, await readKeys()) }, n, now);
  return [];
}

/** Every maintenance that a verified record has, oldest first, each with the end that was recorded last. */
export async function readMaintenanceHistory(reader: EvidenceReader, now: Date): Promise<Maintenance[]> {
  const found = new Map<string, Maintenance>();
  for (const n of (await Array.fromAsync(listNumbersNewestFirst(reader.vault))).toReversed())
    for (const each of await readRecord(reader, n, now)) found.set(`${each.node} ${each.from}`, each);
  return [...found.values()];
}

export interface MaintenanceWriter extends SigningPorts {
  readonly network: NetworkName;
  /** Must have the signer's key. */
  readonly trust: Trust;
}

/** Records the entries that `change` returns, in place of their nodes' earlier ones. Resolves to them. */
export async function updateMaintenance(
  writer: MaintenanceWriter,
  change: (recorded: readonly Maintenance[], now: Date) => readonly Maintenance[],
): Promise<readonly Maintenance[]> {
  const { vault, network, signer, clock } = writer;
  return appendToLog(vault, async (put) => {
    const now = clock.now();
    const newest = await readNewestRecord(writer, now);
    const changed = change(newest.nodes, now);
    if (changed.length === 0) return changed;
    if (newest.n === MAX_SEQ) throw new MaintenanceBlocked(getMaintenanceKey(newest.n));
    await initOrAssertVaultNetwork(vault, network);
    const record = MaintenanceRecord.parse({
      format: 'ledgerhold/maintenance/1',
      network,
      n: newest.n + 1,
      at: toInstant(now),
      nodes: [...newest.nodes.filter(({ node }) => !changed.some((each) => each.node === node)), ...changed],
      signer: await storeSignerPublicKey(vault, signer),
    });
    await put(getMaintenanceKey(record.n), record, signer);
    return changed;
  });
}

async function* listNumbersNewestFirst(vault: Vault, expected?: number): AsyncGenerator<number> {
  for await (const { key } of vault.list(MAINTENANCE_PREFIX, '', expected)) {
    const n = MAX_SEQ - (parseKeyNumber(key) ?? MAX_SEQ);
    if (n > 0 && key === getMaintenanceKey(n)) yield n;
  }
}

async function readNewestRecord(reader: EvidenceReader, now: Date) {
  for await (const n of listNumbersNewestFirst(reader.vault, NEWEST_KEYS))
    return { n, nodes: await readRecord(reader, n, now) };
  return { n: 0, nodes: [] };
}

/** Empty if the record is damaged, moved, forged or dated in the future. Leaves out entries that last too long. */
async function readRecord(reader: EvidenceReader, n: number, now: Date): Promise<Maintenance[]> {
  const isValid = (value: { n: number; network: string; at: string }) =>
    value.n === n && value.network === (reader.network ?? value.network) && !isInFuture(new Date(value.at), now);
  const { nodes = [], at = '' } = (await readIfTrusted(reader, getMaintenanceKey(n), MaintenanceRecord, isValid)) ?? {};
  return nodes.filter(({ until }) => Date.parse(until) - Date.parse(at) <= MAX_MAINTENANCE_SECONDS * 1000);
}
