import type { SubscribedTopic } from '#core/checks/messages.ts';
import type { SnapshotInventory } from '#core/copies/copies.ts';
import type { Clock } from '#core/ports.ts';
import type { SnapshotQuotas } from '#core/snapshots/quota.ts';
import type { RdsRef } from '#core/snapshots/snapshots.ts';
import type { Vault } from '#core/vault.ts';
import type { KeyPorts } from '#vault/checks/keys.ts';
import type { VaultCheckPorts } from '#vault/checks/ports.ts';
import type { Messenger } from '../shared/messenger.ts';
import type { ReplicationPorts } from './watch-replication.ts';

export interface WatchdogPorts
  extends KeyPorts,
    ReplicationPorts,
    Pick<VaultCheckPorts, 'openRestoreNeeds' | 'readDeploymentTime'> {
  readonly vault: Vault;
  readonly clock: Clock;
  /** The key that signs manifests, from KMS and never from the vault. */
  readonly publicKeyPem: () => Promise<string>;
  /** ARNs of the KMS keys, besides the vault's own, that every backup needs. */
  readonly keys: readonly string[];
  /** Keys that encrypt everything in the vault. */
  readonly vaultKeys: readonly string[];
  /** The keys without which no backup can be checked. */
  readonly readingKeys?: readonly string[];
  /** Like `inspectKey` for the deployment's own keys, but rejects if access is denied. */
  readonly findKeyProblem: (arn: string) => Promise<string | undefined>;
  readonly secretState: (arn: string) => Promise<{ readonly fault?: string; readonly current?: string }>;
  /** Lists the network's completed snapshots and the KMS keys they need: of these servers, or else of all. */
  readonly fetchSnapshotInventory: (network: string, servers?: readonly RdsRef[]) => Promise<SnapshotInventory>;
  readonly fetchSnapshotQuotas: () => Promise<SnapshotQuotas>;
  /** If absent, problems are only logged. */
  readonly messenger?: Messenger | undefined;
  readonly listTopics?: () => Promise<SubscribedTopic[]>;
}
