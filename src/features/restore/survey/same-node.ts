import { getCaptureSources } from '#config/aws/capture-sources.ts';
import type { SetNode } from '#config/nodes.ts';
import { listCaptureAddresses } from '#core/aws/capture-sources.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { readNotes } from '#core/sets/notes.ts';
import { formatSourceWithoutCredentials } from '#io/postgres/connection.ts';
import { describeMoves, readSourceAddressesFromReceipts } from '#vault/sets/config-facts.ts';
import type { Context } from '../../shared/context.ts';
import { openLiveDatabases } from '../../shared/databases/database-readers.ts';
import { createStandingReader } from '../../shared/inventory/retired-nodes.ts';
import type { PreparedNode } from '../../shared/nodes.ts';
import { prepareNodeWithCapturedNameFallback } from '../shared/prepare-stopped.ts';
import { readOrWarn } from '../shared/unread.ts';

interface Identity {
  readonly role: string;
  readonly id: string;
}

/**
 * Whether `node` is the one of which `backup` was taken under another name. The identities in its own `newest` backup
 * decide, or else those in its databases. If nothing shows one, the addresses decide, as for a node that kept its name.
 */
export async function isSameSetNode(
  ctx: Context,
  node: SetNode,
  backup: Manifest,
  newest: Manifest | undefined,
): Promise<boolean> {
  const identities = listStoredIdentities(backup);
  const byBackup = newest && compareIdentities(identities, listStoredIdentities(newest));
  if (byBackup !== undefined) return byBackup;

  const vault = await ctx.openVault();
  const { node: prepared } = await prepareNodeWithCapturedNameFallback(ctx, node, vault, { value: backup });
  const byDatabases = compareIdentities(identities, await readLiveIdentities(ctx, prepared));
  if (byDatabases !== undefined) return byDatabases;

  const captured = await readSourceAddressesFromReceipts(vault, backup);
  const configured = listAddresses(ctx, prepared);
  const shared = [...captured].flatMap(([component, address]) =>
    configured.get(component) === address ? address : [],
  );
  if (shared.length === 0 || describeMoves(captured, configured).length > 0) return false;

  // Another machine that shares the vault may have its own node at an address such as localhost.
  if (shared.some((address) => address.startsWith('rds:'))) return true;
  return (await createStandingReader(ctx, vault)({ name: backup.node, kind: 'sets' })) !== 'elsewhere';
}

/** Undefined unless both have an identity for some role. */
function compareIdentities(stored: readonly Identity[], current: readonly Identity[]): boolean | undefined {
  const compared = stored.filter(({ role }) => current.some((each) => each.role === role));
  if (compared.length === 0) return undefined;

  return compared.every(({ role, id }) => current.some((each) => each.role === role && each.id === id));
}

const listStoredIdentities = (backup: Manifest): Identity[] =>
  backup.components.flatMap(({ component, role }) => {
    const id = readNotes(backup, component).identity;
    return id === undefined ? [] : { role, id };
  });

async function readLiveIdentities(ctx: Context, prepared: PreparedNode): Promise<Identity[]> {
  const databases = openLiveDatabases(ctx, prepared);
  const identities: Identity[] = [];

  for (const { component, role } of prepared.components) {
    const fact = `the identity of ${prepared.node.name}/${component}`;
    const facts = await readOrWarn(ctx, fact, async () => databases.get(component)?.readPositions());
    const reading = facts && prepared.protocol.positions.read(role, facts);
    if (reading?.status === 'known' && reading.identity !== null) identities.push({ role, id: reading.identity });
  }
  return identities;
}

/** By component, in the form that receipts record. */
function listAddresses({ config }: Context, { node, databases }: PreparedNode): Map<string, string> {
  const sources = getCaptureSources(config)[node.name] ?? {};
  const addresses = listCaptureAddresses(sources);

  for (const [component, source] of Object.entries(sources))
    if ('elsewhere' in source) addresses.set(component, source.elsewhere.at);
  for (const [component, source] of databases) addresses.set(component, formatSourceWithoutCredentials(source));
  return addresses;
}
