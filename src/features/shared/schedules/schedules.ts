import * as z from 'zod';
import { listChainCompanionNodes } from '#config/chain/payloads.ts';
import { isChainNode } from '#config/order.ts';
import { getConfiguredSchedule } from '#config/sets/every.ts';
import { getErrorMessage, LedgerholdError } from '#core/errors.ts';
import type { Clock } from '#core/ports.ts';
import type { Heartbeat } from '#core/time/heartbeat.ts';
import type { Vault } from '#core/vault.ts';
import { isLocalHolderDead } from '#local/holder.ts';
import { updateRecordedSchedule } from '#vault/checks/schedules.ts';
import { getChainManifestKey } from '#vault/layout/layout.ts';
import { assertVaultNetwork } from '#vault/logs/format.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { type LoadedConfig, openSigner } from '../config.ts';
import { readConfigPublicKeys } from '../signing-keys.ts';
import { createStateStore } from '../state.ts';

const StoredBeat = z.object({
  at: z.iso.datetime(),
  /** The process, as in a lease. */
  holder: z.string().optional(),
  hasEnded: z.boolean().optional(),
});

/** What `serve` leaves in the state folder, because a vault cannot overwrite or cheaply keep one for each minute. */
const StoredHeartbeat = StoredBeat.extend({
  /** False for `serve --once`, which is expected to end. */
  isService: z.boolean(),
  /** The last heartbeat of the `serve --once` before this one. One alone does not show that a timer runs it. */
  previousAt: z.iso.datetime().optional(),
  /** For `serve --once`: the last heartbeat of a service, until a timer has taken over. */
  service: StoredBeat.optional(),
  nodes: z.array(z.string()),
  /** When each enabled node was first served with this vault, so that no restart renews the wait for its first backup. */
  added: z.object({ vault: z.string(), at: z.record(z.string(), z.iso.datetime()) }).optional(),
});
export type StoredHeartbeat = z.infer<typeof StoredHeartbeat>;

export const openHeartbeat = (ctx: LoadedConfig) => createStateStore<StoredHeartbeat>(ctx, 'heartbeat.json');

/** Without `stored` and `unreadable`, no `serve` has run with this state folder. */
export interface HeartbeatRead {
  readonly stored?: StoredHeartbeat;
  /** Why it cannot be read: it is damaged, or closed to this user. */
  readonly unreadable?: string;
}

export async function readHeartbeat(ctx: LoadedConfig): Promise<HeartbeatRead> {
  try {
    const found = await openHeartbeat(ctx).read();
    if (found === undefined) return {};

    const parsed = StoredHeartbeat.safeParse(found);
    return parsed.success ? { stored: parsed.data } : { unreadable: 'the file is damaged' };
  } catch (error) {
    return { unreadable: getErrorMessage(error) };
  }
}

/** The last heartbeat of a service, unless a timer has taken over since. */
export function findServiceBeat(stored: StoredHeartbeat | undefined): StoredHeartbeat['service'] {
  return stored?.isService === true ? StoredBeat.parse(stored) : stored?.service;
}

export function toHeartbeat(stored: StoredHeartbeat): Heartbeat {
  const { at, isService, previousAt } = stored;
  const heartbeat = {
    at: new Date(at),
    isService,
    previousAt: previousAt === undefined ? undefined : new Date(previousAt),
  };

  const service = findServiceBeat(stored);
  if (service === undefined) return heartbeat;

  const isKilled = service.holder !== undefined && isLocalHolderDead(service.holder);
  return { ...heartbeat, service: { at: new Date(service.at), hasEnded: service.hasEnded === true || isKilled } };
}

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
