import * as z from 'zod';
import { getChainCompanionNode } from '#config/chain/payloads.ts';
import {
  findOpenMaintenance,
  MAX_MAINTENANCE_SECONDS,
  MAX_REASON_LENGTH,
  Maintenance,
} from '#core/alarms/maintenance.ts';
import { type NodeName, toInstant } from '#core/names.ts';
import { toPrintableLine } from '#core/text/printable.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { type MaintenanceWriter, updateMaintenance } from '#vault/records/maintenance.ts';
import { openSigner, requireNamedOrOnlyNode } from '../shared/config.ts';
import type { Context } from '../shared/context.ts';
import { formatCallerName } from '../shared/requests/caller.ts';
import { isNewMachine } from '../shared/requests/rehearsal.ts';
import { parseRequestTime } from '../shared/requests/request-time.ts';
import { readConfigPublicKeys } from '../shared/signing-keys.ts';
import { UsageError } from '../shared/usage-error.ts';
import { openVaultToFill } from '../shared/vaults.ts';

export interface MaintenanceRequest {
  /** Empty: all nodes of the config. */
  readonly nodes: readonly string[];
  readonly reason: string;
  /** The end, as seconds from now or as a time. One of them is needed. */
  readonly for?: number;
  readonly until?: string;
}

/** The entries that the command has written. */
export const MaintenanceJson = z.object({ maintenance: z.array(Maintenance) });

const LIMIT = `${MAX_MAINTENANCE_SECONDS / 3600} hours`;

/** Announces maintenance. For a node that is in maintenance already, changes the reason and the end. */
export async function announceMaintenance(ctx: Context, request: MaintenanceRequest): Promise<readonly Maintenance[]> {
  const nodes = selectNodes(ctx, request.nodes);
  const reason = toPrintableLine(request.reason).trim();
  if (reason === '' || reason.length > MAX_REASON_LENGTH)
    throw new UsageError(`--reason needs 1 to ${MAX_REASON_LENGTH} characters`, 'Say in a few words what is done.');
  const until = toInstant(resolveEnd(ctx, request));
  const by = formatCallerName(ctx);
  return updateMaintenance(await openWriter(ctx), (recorded, now) =>
    nodes.map((node) => ({
      node,
      reason,
      by,
      from: findOpenMaintenance(recorded, node, now)?.from ?? toInstant(now),
      until,
    })),
  );
}

/** Ends the maintenance of those nodes that have one. Without names: of all nodes. */
export async function endMaintenance(ctx: Context, names: readonly string[]): Promise<readonly Maintenance[]> {
  const nodes = selectNodes(ctx, names);
  return updateMaintenance(await openWriter(ctx), (recorded, now) =>
    nodes
      .flatMap((node) => findOpenMaintenance(recorded, node, now) ?? [])
      .map((open) => ({ ...open, until: toInstant(now) })),
  );
}

/** A chain includes its payloads. */
function selectNodes({ config }: Context, names: readonly string[]): NodeName[] {
  const nodes = names.length === 0 ? config.nodes : names.map((name) => requireNamedOrOnlyNode(config, name));
  return [...new Set(nodes.flatMap((node) => [node.name, getChainCompanionNode(node)?.name ?? []].flat()))];
}

function resolveEnd({ clock, config }: Context, request: MaintenanceRequest): Date {
  const now = clock.now().getTime();
  const named =
    request.until === undefined ? undefined : parseRequestTime(request.until, config.timeZone, new Date(now));
  const milliseconds = request.for === undefined ? named && named.getTime() - now : request.for * 1000;
  if (milliseconds === undefined)
    throw new UsageError('maintenance needs an end', `Add --for 2h or --until TIME, at most ${LIMIT} from now.`);
  if (milliseconds <= 0) throw new UsageError(`${request.until} is in the past`, 'Give the time when the work ends.');
  if (milliseconds > MAX_MAINTENANCE_SECONDS * 1000)
    throw new UsageError(
      `maintenance may last at most ${LIMIT}`,
      'Give an earlier end. If the work takes longer, announce it again.',
    );
  return new Date(now + milliseconds);
}

async function openWriter(ctx: Context): Promise<MaintenanceWriter> {
  const vault = await openVaultToFill(ctx.config.vault, ctx);
  const signer = await openSigner(ctx);
  if (await isNewMachine(ctx, vault))
    throw new UsageError(
      'this machine’s key has signed nothing in the vault, so the scheduler would not trust its announcement',
      'Run this on the machine that takes the backups.',
    );
  const trust = await resolveTrustedKeys(vault, await readConfigPublicKeys(ctx, signer));
  return { vault, network: ctx.config.network, signer, trust, clock: ctx.clock };
}
