import * as z from 'zod';
import type { EthereumNode } from '#config/nodes.ts';
import type { Config } from '#config/schema.ts';
import { KmsUnavailable } from '#core/aws/kms.ts';
import {
  BlockNumber,
  ChainRun,
  HistoryDamaged,
  HistoryMoved,
  NodeUnavailable,
  ReorganisedMeanwhile,
} from '#core/chain/chain.ts';
import { KeySecretSettings } from '#core/chain/key-secrets.ts';
import { GenesisSettings } from '#core/chain/settings.ts';
import { Fence, Seq, Sha256 } from '#core/names.ts';
import { ChainDamaged } from '#core/sets/manifest.ts';
import { StaleFence } from '#core/sets/slot.ts';
import { defineStep, LOCKING_VAULT_ENV } from '#core/step.ts';
import { VaultUnavailable } from '#core/vault.ts';

const SealSettings = GenesisSettings.extend(KeySecretSettings.shape);
export type SealSettings = z.infer<typeof SealSettings>;

export function selectSealSettings(config: Config, { restore }: EthereumNode): SealSettings {
  const keySecrets = restore?.keySecrets ?? [];
  if (keySecrets.length === 0 || config.encryption === 'none') return {};

  return { keySecrets, recipients: config.encryption.recipients };
}

/**
 * Checks that the records reach the agreed end without a gap, rechecks their hashes, and writes the manifest last.
 * `DELIVERIES`: the state machine that then delivers to the members; empty if there are none.
 */
export const sealChain = defineStep({
  name: 'seal-chain',
  env: [...LOCKING_VAULT_ENV, 'SIGNING_KEY', 'CHAINS', 'DELIVERIES'],
  settings: SealSettings,
  input: z.strictObject({ run: ChainRun, fence: Fence }),
  output: z.strictObject({
    seq: Seq,
    manifest: Sha256,
    records: z.int().min(0),
    orphaned: z.int().min(0),
    /** Number of the history's last block. */
    head: BlockNumber,
  }),
  errors: [
    ChainDamaged,
    HistoryDamaged,
    HistoryMoved,
    NodeUnavailable,
    ReorganisedMeanwhile,
    StaleFence,
    KmsUnavailable,
    VaultUnavailable,
  ] as const,
});
