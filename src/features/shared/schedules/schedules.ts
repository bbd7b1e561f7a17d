import * as z from 'zod';
import { listChainCompanionNodes } from '../../../config/chain/payloads.ts';
import { isChainNode } from '../../../config/order.ts';
import { getConfiguredSchedule } from '../../../config/sets/every.ts';
import { LedgerholdError } from '../../../core/errors.ts';
import type { Clock } from '../../../core/ports.ts';
import type { Vault } from '../../../core/vault.ts';
import { updateRecordedSchedule } from '../../../vault/checks/schedules.ts';
import { getChainManifestKey } from '../../../vault/layout/layout.ts';
import { assertVaultNetwork } from '../../../vault/logs/format.ts';
import { resolveTrustedKeys } from '../../../vault/logs/trust.ts';
import { type LoadedConfig, openSigner } from '../config.ts';
import { readConfigPublicKeys } from '../signing-keys.ts';
import { createStateStore } from '../state.ts';

/** What `serve` leaves in the state folder, because a vault cannot overwrite or cheaply keep one for each minute. */
const Heartbeat = z.object({
  at: z.iso.datetime(),
  /** False for `serve --once`, which is expected to end. */
  isService: z.boolean(),
  /** The last heartbeat of the `serve` before this one. One `serve --once` alone does not show that a timer runs it. */
  previousAt: z.iso.datetime().optional(),
  nodes: z.array(z.string()),
  /** When each enabled node was first served with this vault, so that no restart renews the wait for its first backup. */
  added: z.object({ vault: z.string(), at: z.record(z.string(), z.iso.datetime()) }).optional(),
});
type Heartbeat = z.infer<typeof Heartbeat>;

export const openHeartbeat = (ctx: LoadedConfig) => createStateStore<Heartbeat>(ctx, 'heartbeat.json');

/** Undefined if there is none, or if it is damaged or closed to this user: the vault's leases then stand in. */
export const readHeartbeat = (ctx: LoadedConfig): Promise<Heartbeat | undefined> =>
  openHeartbeat(ctx)
    .read()
    .then(
      (found) => Heartbeat.safeParse(found).data,
      () => undefined,
    );

/**
 * Brings the recorded schedules of these nodes in line with the config; one that has left it is turned off. A node
 * without a recorded schedule gets none, unless it is a chain with a history. Resolves to false after a warning.
 */
export async function tryRecordSchedules(
  ctx: LoadedConfig,
  names: readonly string[],
  { vault, clock, warn }: { readonly vault: Vault; readonly clock: Clock; readonly warn: (line: string) => void },
): Promise<boolean> {
  const { config } = ctx;
  const { network } = config;
  try {
    await assertVaultNetwork(vault, network);
    const signer = await openSigner(ctx);
    const trust = await resolveTrustedKeys(vault, await readConfigPublicKeys(ctx, signer));
    for (const name of names) {
      const node = [...config.nodes, ...listChainCompanionNodes(config)].find((each) => each.name === name);
      const hasHistory = node && isChainNode(node) && (await vault.stat(getChainManifestKey(name, 1)));
      await updateRecordedSchedule({ vault, network, trust, signer, clock }, name, (recorded) => {
        if (node !== undefined) return (recorded ?? hasHistory) ? getConfiguredSchedule(config, node) : undefined;
        if (recorded === undefined) return undefined;
        const { chain: _, ...own } = recorded;
        return { ...own, enabled: false };
      });
    }
    return true;
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    warn(`the schedule is not recorded in the vault: ${error.message}`);
    return false;
  }
}
